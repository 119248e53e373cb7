# vmalert, with an account that may read all pods' logs. kustomization.yaml adds the rules.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: vmalert
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: vmalert
  template:
    metadata:
      labels:
        app.kubernetes.io/name: vmalert
    spec:
      serviceAccountName: vmalert
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: vmalert
          image: victoriametrics/vmalert:v1.79.5
          args:
            # Put your Alertmanager here.
            - -notifier.url=http://alertmanager.monitoring.svc:9093
            - -rule=/rules/vmalert.yaml
            # vmalert's own check of expressions does not know LogQL.
            - -rule.validateExpressions=false
            - -datasource.url=http://distributed-logger.logs.svc:8080/loki
            - -datasource.bearerTokenFile=/var/run/secrets/kubernetes.io/serviceaccount/token
            # Gives lines time to arrive.
            - -datasource.lookback=30s
          ports:
            - name: http
              containerPort: 8880
          readinessProbe:
            httpGet:
              path: /health
              port: http
          resources:
            requests:
              cpu: 10m
              memory: 32Mi
            limits:
              memory: 128Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: rules
              mountPath: /rules
      volumes:
        - name: rules
          configMap:
            name: vmalert
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: vmalert
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: vmalert-read-logs
rules:
  - apiGroups: [""]
    resources: [pods/log]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: vmalert-read-logs
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: vmalert-read-logs
subjects:
  - kind: ServiceAccount
    name: vmalert
