# A starting point for production: set the registry and the tag, then kubectl apply --kustomize k8s/overlays/prod
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: distributed-logger
resources:
  - namespace.yaml
  - ../../base
images:
  - name: distributed-logger
    newName: registry.example.com/distributed-logger
    newTag: 0.13.0
patches:
  - path: logger.yaml
  - path: without-producer.yaml
    target:
      labelSelector: app.kubernetes.io/component=producer
  - path: spread.yaml
    target:
      kind: StatefulSet
  - path: volume.yaml
    target:
      kind: StatefulSet
      name: distributed-logger
