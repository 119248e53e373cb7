# Made from the chart by `npm run render`; a test compares them. Change the chart, or an overlay, not this.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - acl/configmap.yaml
  - acl/deployment.yaml
  - consul/configmap.yaml
  - consul/poddisruptionbudget.yaml
  - consul/service.yaml
  - consul/serviceaccount.yaml
  - consul/statefulset.yaml
  - logger/configmap-topics.yaml
  - logger/configmap.yaml
  - logger/poddisruptionbudget.yaml
  - logger/role.yaml
  - logger/rolebinding.yaml
  - logger/service-headless.yaml
  - logger/service-leader.yaml
  - logger/service.yaml
  - logger/serviceaccount.yaml
  - logger/statefulset.yaml
  - producer/deployment.yaml
  - producer/serviceaccount.yaml
  - secrets/job.yaml
  - secrets/rbac.yaml
