# The API and the status page through an Ingress, with a certificate by cert-manager. Traefik limits neither the size of a body nor
# the time for an answer. For other controllers, see docs/how-to/install.md.
ingress:
  enabled: true
  ingressClassName: traefik
  annotations:
    cert-manager.io/cluster-issuer: letsencrypt
  hosts:
    - host: logs.example.com
  tls:
    - secretName: logs-example-com
      hosts: [logs.example.com]
