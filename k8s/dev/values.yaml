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
              env:
                - {name: IMAGE, value: *image}
                - name: RUN_ID
                  valueFrom:
                    fieldRef:
                      fieldPath: metadata.labels['skaffold.dev/run-id']
              resources:
                requests: {cpu: 100m, memory: 96Mi}
              readinessProbe:
                tcpSocket: {port: 8080}
                periodSeconds: 2
              securityContext:
                allowPrivilegeEscalation: false
                capabilities: {drop: [ALL]}
              volumeMounts:
                - {name: edits, mountPath: /edits}
          volumes:
            - name: edits
              persistentVolumeClaim: {claimName: distributed-logger-edits}
  - apiVersion: v1
    kind: Service
    metadata:
      name: distributed-logger-gateway
    spec:
      selector: *labels
      ports:
        - {name: http, port: 8080}
        - {name: sources, port: 8090}
  - apiVersion: v1
    kind: PersistentVolumeClaim
    metadata:
      name: distributed-logger-edits
    spec:
      accessModes: [ReadWriteOnce]
      resources:
        requests: {storage: 1Gi}
