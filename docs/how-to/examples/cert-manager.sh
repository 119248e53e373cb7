#!/bin/sh
# Lets cert-manager issue and renew the certificates that values-secure.yaml needs, for the release distributed-logger
# in the namespace logs. Each use gets its own certificate authority: docs/how-to/secure.md explains why.
# If clients connect through a load balancer, add its host names to those of the API.
set -eu

for use in api peer consul; do
  case $use in
    api) names='["distributed-logger-leader.logs.svc", "distributed-logger.logs.svc", "*.distributed-logger-headless.logs.svc"]' ;;
    peer) names='["*.distributed-logger-headless.logs.svc"]' ;;
    consul) names='["server.dc1.consul", "*.distributed-logger-consul.logs.svc"]' ;;
  esac
  kubectl apply --namespace logs --filename - <<YAML
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: { name: distributed-logger-$use-root }
spec: { selfSigned: {} }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: distributed-logger-$use-ca }
spec:
  isCA: true
  commonName: distributed-logger-$use
  secretName: distributed-logger-$use-ca
  duration: 87600h
  privateKey: { algorithm: ECDSA, size: 256 }
  issuerRef: { name: distributed-logger-$use-root }
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: { name: distributed-logger-$use }
spec: { ca: { secretName: distributed-logger-$use-ca } }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: distributed-logger-$use-tls }
spec:
  secretName: distributed-logger-$use-tls
  dnsNames: $names
  usages: [digital signature, server auth, client auth]
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Always }
  issuerRef: { name: distributed-logger-$use }
YAML
done
