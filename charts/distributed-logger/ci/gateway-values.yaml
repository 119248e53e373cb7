# The API and the web UI through a Gateway, which uses HTTPS to the loggers too.
api:
  tls:
    secretName: distributed-logger-api-tls
httpRoute:
  enabled: true
  parentRefs:
    - name: public
      namespace: gateways
  hostnames: [logs.example.com]
extraObjects:
  - apiVersion: gateway.networking.k8s.io/v1
    kind: BackendTLSPolicy
    metadata:
      name: '{{ include "distributed-logger.fullname" . }}'
      namespace: '{{ .Release.Namespace }}'
    spec:
      targetRefs:
        - group: ""
          kind: Service
          name: '{{ include "distributed-logger.leaderServiceName" . }}'
      validation:
        hostname: '{{ include "distributed-logger.leaderServiceName" . }}.{{ .Release.Namespace }}.svc'
        caCertificateRefs:
          - group: ""
            kind: ConfigMap
            name: distributed-logger-api-ca
