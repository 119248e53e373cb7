# The volume provisioner. Each claim gets a folder of the host, which any node can mount, like network storage.

start_provisioner() {
  kubectl apply -f - >/dev/null <<YAML
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: standard, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}
provisioner: lab/hostpath
reclaimPolicy: Delete
volumeBindingMode: Immediate
YAML
  start volumes "$here/lab" volumes
}

# Faults mount other file systems over volumes. This lets nodes with their own mount namespace see those mounts.
share_volumes() {
  mkdir -p "$state/volumes"
  mount --bind --make-shared "$state/volumes" "$state/volumes"
}

# Faults stop the API server, so a failed step is repeated in the next round.
provide_volumes() {
  while sleep 0.5; do
    create_volumes || true
    delete_volumes || true
  done
}

create_volumes() {
  local fields='{.metadata.uid} {.metadata.namespace} {.metadata.name} {.spec.resources.requests.storage} {.spec.storageClassName}{"\n"}'
  local uid namespace name size class
  kubectl get pvc -A -o jsonpath="{range .items[?(@.status.phase==\"Pending\")]}$fields{end}" 2>/dev/null |
    while read -r uid namespace name size class; do
      [ "$class" = standard ] || continue
      mkdir -p "$state/volumes/$uid"
      chmod 777 "$state/volumes/$uid"
      kubectl apply -f - >/dev/null 2>&1 <<YAML
apiVersion: v1
kind: PersistentVolume
metadata: {name: pvc-$uid}
spec:
  capacity: {storage: $size}
  accessModes: [ReadWriteOnce]
  storageClassName: standard
  persistentVolumeReclaimPolicy: Retain
  claimRef: {namespace: $namespace, name: $name}
  hostPath: {path: $state/volumes/$uid}
YAML
    done
}

delete_volumes() {
  local volume
  for volume in $(kubectl get pv -o jsonpath='{range .items[?(@.status.phase=="Released")]}{.metadata.name}{"\n"}{end}' 2>/dev/null); do
    kubectl delete pv "$volume" --wait=false >/dev/null 2>&1
    rm -rf "$state/volumes/${volume#pvc-}"
  done
}
