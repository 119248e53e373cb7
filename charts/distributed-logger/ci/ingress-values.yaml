# The API and the web UI through an Ingress, with a certificate from cert-manager. Traefik limits neither the size of a body nor
# the response time. For other controllers, see docs/how-to/install.md.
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
