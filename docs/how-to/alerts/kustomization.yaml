# vmalert beside the loggers: kubectl apply --kustomize docs/how-to/alerts
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: logs
resources:
  - deployment.yaml
# The name gets a hash of the rules, so a change restarts vmalert.
configMapGenerator:
  - name: vmalert
    files:
      - vmalert.yaml
