apiVersion: v1
kind: ServiceAccount
metadata:
  name: distributed-logger-prometheus
  labels:
    app.kubernetes.io/name: prometheus
    app.kubernetes.io/instance: distributed-logger-monitoring
---
# To find the pods in its own namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: distributed-logger-prometheus
rules:
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: distributed-logger-prometheus
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: distributed-logger-prometheus
subjects:
  - kind: ServiceAccount
    name: distributed-logger-prometheus
---
apiVersion: v1
kind: Service
metadata:
  name: distributed-logger-prometheus
spec:
  selector:
    app.kubernetes.io/name: prometheus
    app.kubernetes.io/instance: distributed-logger-monitoring
  ports:
    - name: http
      port: 9090
      targetPort: http
---
apiVersion: v1
kind: Service
metadata:
  name: distributed-logger-grafana
spec:
  selector:
    app.kubernetes.io/name: prometheus
    app.kubernetes.io/instance: distributed-logger-monitoring
  ports:
    - name: http
      port: 3000
      targetPort: grafana
---
apiVersion: v1
kind: Service
metadata:
  name: distributed-logger-alertmanager
spec:
  selector:
    app.kubernetes.io/name: prometheus
    app.kubernetes.io/instance: distributed-logger-monitoring
  ports:
    - name: http
      port: 9093
      targetPort: alertmanager
---
# Alerts quote log lines, so only the alert sender and the vmalert of docs/how-to/alert.md may connect to Alertmanager.
# The guard container has the same rule, because not every network plugin enforces policies.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: distributed-logger-alertmanager
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: prometheus
      app.kubernetes.io/instance: distributed-logger-monitoring
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: distributed-logger
              app.kubernetes.io/component: alerts
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: vmalert
      ports:
        - port: 9093
---
# None of these programs asks for a login, and all show what only some users may read. So they share a pod and listen on 127.0.0.1, where
# only `kubectl port-forward` reaches them. Prometheus and Alertmanager are behind a proxy, files/guard.mjs.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: distributed-logger-prometheus
spec:
  replicas: 1
  strategy:
    type: Recreate
  selector:
    matchLabels:
      app.kubernetes.io/name: prometheus
      app.kubernetes.io/instance: distributed-logger-monitoring
  template:
    metadata:
      labels:
        app.kubernetes.io/name: prometheus
        app.kubernetes.io/instance: distributed-logger-monitoring
    spec:
      serviceAccountName: distributed-logger-prometheus
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        # Grafana's user. Prometheus runs as any.
        runAsUser: 472
        runAsGroup: 472
        fsGroup: 472
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: prometheus
          image: prom/prometheus:v3.5.0
          args:
            - --config.file=/etc/prometheus/prometheus.yaml
            - --storage.tsdb.path=/prometheus
            - --storage.tsdb.retention.time=1d
            - --web.listen-address=127.0.0.1:19090
            # By default, pages of all sites may read the responses.
            - --web.cors.origin=none
          readinessProbe:
            exec:
              command: [wget, -q, -O, /dev/null, "http://127.0.0.1:19090/-/ready"]
            timeoutSeconds: 3
          resources:
            requests:
              cpu: 50m
              memory: 128Mi
            limits:
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: config
              mountPath: /etc/prometheus
            - name: data
              mountPath: /prometheus
            - name: credentials
              mountPath: /credentials
        - name: grafana
          image: grafana/grafana:12.1.0
          env:
            - name: GF_SERVER_HTTP_ADDR
              value: 127.0.0.1
            # Redirects other host names, with which a web site could read through a forwarded port (DNS rebinding).
            - name: GF_SERVER_DOMAIN
              value: localhost
            - name: GF_SERVER_ENFORCE_DOMAIN
              value: "true"
            - name: LOGS_TOKEN
              valueFrom:
                secretKeyRef:
                  name: distributed-logger-generated-grafana-token
                  key: token
                  optional: true
            # Everybody may view, nobody can log in.
            - name: GF_AUTH_ANONYMOUS_ENABLED
              value: "true"
            - name: GF_AUTH_DISABLE_LOGIN_FORM
              value: "true"
            - name: GF_AUTH_BASIC_ENABLED
              value: "false"
            - name: GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH
              value: /etc/grafana/dashboards/dashboard.json
            # No requests to the internet.
            - name: GF_ANALYTICS_REPORTING_ENABLED
              value: "false"
            - name: GF_ANALYTICS_CHECK_FOR_UPDATES
              value: "false"
            - name: GF_ANALYTICS_CHECK_FOR_PLUGIN_UPDATES
              value: "false"
            - name: GF_PLUGINS_PREINSTALL_DISABLED
              value: "true"
          ports:
            - name: grafana
              containerPort: 3000
          readinessProbe:
            exec:
              command: [wget, -q, -O, /dev/null, "http://127.0.0.1:3000/api/health"]
            timeoutSeconds: 3
          # Grafana reads the token only at its start, so it restarts if the Secret appears or changes later.
          livenessProbe:
            exec:
              command: [sh, -c, 'test "`cat /logs-token/token 2>/dev/null`" = "$LOGS_TOKEN"']
            timeoutSeconds: 3
            # The volume follows the Secret with a delay.
            failureThreshold: 12
          resources:
            requests:
              cpu: 50m
              memory: 128Mi
            limits:
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: provisioning
              mountPath: /etc/grafana/provisioning/datasources/datasource.yaml
              subPath: datasource.yaml
            - name: provisioning
              mountPath: /etc/grafana/provisioning/dashboards/dashboards.yaml
              subPath: dashboards.yaml
            - name: dashboards
              mountPath: /etc/grafana/dashboards
            - name: logs-token
              mountPath: /logs-token
            - name: grafana-data
              mountPath: /var/lib/grafana
            - name: tmp
              mountPath: /tmp
        - name: alertmanager
          image: prom/alertmanager:v0.35.1
          args:
            - --config.file=/etc/alertmanager/alertmanager.yaml
            - --storage.path=/alertmanager
            # A single replica.
            - --cluster.listen-address=
            - --web.listen-address=127.0.0.1:19093
          resources:
            requests:
              cpu: 10m
              memory: 32Mi
            limits:
              memory: 256Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: alertmanager-config
              mountPath: /etc/alertmanager
            - name: alertmanager-data
              mountPath: /alertmanager
        - name: guard
          image: node:26.15.1-slim
          command: [node, /guard/guard.mjs]
          env:
            - name: NODE_EXTRA_CA_CERTS
              value: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
          ports:
            - name: http
              containerPort: 9090
            - name: alertmanager
              containerPort: 9093
          readinessProbe:
            tcpSocket:
              port: alertmanager
            timeoutSeconds: 3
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
            - name: guard
              mountPath: /guard
      volumes:
        - name: guard
          configMap:
            name: distributed-logger-guard
        - name: logs-token
          secret:
            secretName: distributed-logger-generated-grafana-token
            optional: true
        - name: config
          configMap:
            name: distributed-logger-prometheus
        - name: data
          emptyDir:
            sizeLimit: 2Gi
        # Prometheus needs these files even if the release has no Secrets. A later source replaces the file of an earlier one.
        - name: credentials
          projected:
            sources:
              - configMap:
                  name: distributed-logger-no-tokens
              - configMap:
                  name: kube-root-ca.crt
              - secret:
                  name: distributed-logger-metrics
                  optional: true
                  items: [{key: token, path: loggers}]
              - secret:
                  name: distributed-logger-generated-consul-metrics-token
                  optional: true
                  items: [{key: token, path: consul}]
              - secret:
                  name: distributed-logger-generated-consul-tls
                  optional: true
                  items: [{key: ca.crt, path: ca.crt}]
        - name: provisioning
          configMap:
            name: distributed-logger-grafana
        - name: dashboards
          configMap:
            name: distributed-logger-grafana-dashboards
        - name: grafana-data
          emptyDir: {}
        - name: tmp
          emptyDir: {}
        # A Secret with the key alertmanager.yaml replaces the default configuration.
        - name: alertmanager-config
          projected:
            sources:
              - configMap:
                  name: distributed-logger-alertmanager
              - secret:
                  name: distributed-logger-alertmanager
                  optional: true
        - name: alertmanager-data
          emptyDir: {}
