# The chart's values under `skaffold dev`. They need the image's stage `dev`; scripts/dev has its programs.

containerSecurityContext:
  # Edits are written into the running containers.
  readOnlyRootFilesystem: false

# The limits include the supervisor, and Node's stripping of types.
logger:
  logLevel: debug
  extraEnv:
    - &sources {name: DEV_SOURCES_URL, value: "http://distributed-logger-gateway:8090"}
  resources:
    # Small requests leave room for another install on a laptop's cluster.
    requests: {cpu: 50m}
    limits: {memory: 768Mi}

producer:
  extraEnv:
    - *sources
  resources:
    limits: {memory: 384Mi}

secrets:
  resources:
    limits: {memory: 384Mi}

collector:
  containerSecurityContext:
    readOnlyRootFilesystem: false
    # The collector runs as root, but the sources belong to the image's user.
    capabilities: {add: [DAC_OVERRIDE]}

extraObjects:
  - apiVersion: apps/v1
    kind: Deployment
    metadata:
      name: distributed-logger-gateway
    spec:
      strategy:
        type: Recreate
      selector:
        matchLabels: &labels
          app.kubernetes.io/instance: "{{ .Release.Name }}"
          app.kubernetes.io/component: gateway
      template:
        metadata:
          labels: *labels
        spec:
          automountServiceAccountToken: false
          securityContext:
            runAsNonRoot: true
            fsGroup: 65532
            seccompProfile: {type: RuntimeDefault}
          containers:
            - name: gateway
              image: &image '{{ include "distributed-logger.image" . }}'
              command: [node, scripts/dev/gateway.ts]
              args:
                - /edits
                - $(IMAGE) $(RUN_ID)
                - http://distributed-logger-leader:8080
                - http://distributed-logger-headless:8080
                - '{{ include "distributed-logger.consulUrls" (list . .Release.Namespace) | splitList "," | first }}'
                # The right to forward a port must not open the logs of all pods.
                - "{{ if not .Values.collector.enabled }}/secrets{{ end }}"
              env:
                - {name: IMAGE, value: *image}
                - {name: NODE_EXTRA_CA_CERTS, value: /secrets/ca.crt}
                - name: RUN_ID
                  valueFrom:
                    fieldRef:
                      fieldPath: metadata.labels['skaffold.dev/run-id']
              resources:
                requests: {cpu: 100m, memory: 96Mi}
              readinessProbe:
                tcpSocket: {port: 8090}
                periodSeconds: 2
              securityContext:
                allowPrivilegeEscalation: false
                capabilities: {drop: [ALL]}
              volumeMounts:
                - {name: edits, mountPath: /edits}
                - {name: secrets, mountPath: /secrets, readOnly: true}
          volumes:
            - name: secrets
              projected:
                sources:
                  - secret:
                      name: distributed-logger-generated-admin-token
                      optional: true
                      items: [{key: token, path: api}]
                  # The loggers' token, which covers their keys, sessions and service.
                  - secret:
                      name: distributed-logger-generated-consul-token
                      optional: true
                      items: [{key: token, path: consul}]
                  - secret:
                      name: distributed-logger-generated-consul-tls
                      optional: true
                      items: [{key: ca.crt, path: ca.crt}]
            - name: edits
              persistentVolumeClaim: {claimName: distributed-logger-edits}
  - apiVersion: v1
    kind: Service
    metadata:
      name: distributed-logger-gateway
    spec:
      selector: *labels
      ports:
        # Only a port-forward reaches the first two.
        - {name: http, port: 8080}
        - {name: consul, port: 8500}
        - {name: sources, port: 8090}
  - apiVersion: v1
    kind: PersistentVolumeClaim
    metadata:
      name: distributed-logger-edits
    spec:
      accessModes: [ReadWriteOnce]
      resources:
        requests: {storage: 1Gi}
