# Creates Consul's policy and token for the loggers, and maintains them. A Job would run only once, and could not repair a Consul that lost
# its data, or register a replaced token. The script runs with the Node of the loggers' image, so no other image is needed.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: distributed-logger-acl
  labels:
    app.kubernetes.io/name: distributed-logger
    app.kubernetes.io/instance: distributed-logger
    app.kubernetes.io/component: acl
    app.kubernetes.io/part-of: distributed-logger
    app.kubernetes.io/version: "0.13.0"
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: distributed-logger
      app.kubernetes.io/instance: distributed-logger
      app.kubernetes.io/component: acl
  template:
    metadata:
      labels:
        app.kubernetes.io/component: acl
        app.kubernetes.io/instance: distributed-logger
        app.kubernetes.io/name: distributed-logger
      annotations:
        checksum/config: a990f5a5eaa4c29e086f2059a981baf295800b244e63a594bb254d08568936b6
    spec:
      serviceAccountName: distributed-logger-consul
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: acl
          image: distributed-logger:0.13.0
          imagePullPolicy: IfNotPresent
          args: [/acl/consul-acl.mjs]
          env:
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: CONSUL_URLS
              value: "https://distributed-logger-consul-0.distributed-logger-consul.$(POD_NAMESPACE).svc:8501,https://distributed-logger-consul-1.distributed-logger-consul.$(POD_NAMESPACE).svc:8501,https://distributed-logger-consul-2.distributed-logger-consul.$(POD_NAMESPACE).svc:8501"
            - name: CONSUL_CA_FILE
              value: /secrets/consul-ca/ca.crt
            - name: MANAGEMENT_TOKEN_FILE
              value: /secrets/management/token
            - name: GOSSIP_KEY_FILE
              value: /secrets/gossip/key
            - name: GRANTS
              value: "[{\"key\":\"token\",\"policy\":\"distributed-logger\",\"rules\":\"/acl/policy.hcl\",\"tokens\":\"/secrets/tokens\"},{\"key\":\"token\",\"policy\":\"distributed-logger-metrics\",\"rules\":\"/acl/metrics.hcl\",\"tokens\":\"/secrets/metrics\"}]"
          ports:
            - name: http
              containerPort: 8082
          readinessProbe:
            httpGet:
              path: /
              port: http
            periodSeconds: 2
            timeoutSeconds: 2
          livenessProbe:
            tcpSocket:
              port: http
            periodSeconds: 10
            timeoutSeconds: 3
            failureThreshold: 6
          resources:
            limits:
              memory: 128Mi
            requests:
              cpu: 10m
              memory: 32Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          volumeMounts:
            - name: acl
              mountPath: /acl
              readOnly: true
            - name: consul-ca
              mountPath: /secrets/consul-ca
              readOnly: true
            - name: management
              mountPath: /secrets/management
              readOnly: true
            - name: gossip
              mountPath: /secrets/gossip
              readOnly: true
            - name: tokens
              mountPath: /secrets/tokens
              readOnly: true
            - name: metrics
              mountPath: /secrets/metrics
              readOnly: true
      volumes:
        - name: acl
          configMap:
            name: distributed-logger-acl
        - name: consul-ca
          secret:
            secretName: distributed-logger-generated-consul-tls
            defaultMode: 288 # r--r-----
            items:
              - key: ca.crt
                path: ca.crt
        - name: management
          secret:
            secretName: distributed-logger-generated-consul-management
            defaultMode: 288 # r--r-----
            items:
              - key: token
                path: token
        - name: gossip
          secret:
            secretName: distributed-logger-generated-consul-gossip
            defaultMode: 288 # r--r-----
            items:
              - key: key
                path: key
        - name: tokens
          secret:
            secretName: distributed-logger-generated-consul-token
            defaultMode: 288 # r--r-----
        - name: metrics
          secret:
            secretName: distributed-logger-generated-consul-metrics-token
            defaultMode: 288 # r--r-----
            items:
              - key: token
                path: token
