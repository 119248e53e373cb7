# A node is a containerd, a kubelet and a kube-proxy in a network namespace, and a control group that contains its pods.

# change_node WHAT N
change_node() {
  local n=$2
  [ -d "$state/node-$n" ] || die "there is no node-$n"
  case $1 in
    kill) kill_node "$n" ;;
    start)
      check_cluster_version
      connect_node "$n"
      add_routes
      start_node "$n"
      ;;
    cut) set_link "$n" down ;;
    join)
      set_link "$n" up
      add_routes
      ;;
    hang) kill -STOP "$(<"$state/log/kubelet-$n.pid")" ;;
    wake) kill -CONT "$(<"$state/log/kubelet-$n.pid")" ;;
    move-logs)
      restart_kubelet "$n" moved-pods
      echo "$state/node-$n/moved-pods"
      ;;
    restore-logs)
      restart_kubelet "$n" pods
      rm -rf "$state/node-$n/moved-pods"
      ;;
    *) usage ;;
  esac
}

# node_images N ARGUMENT...: runs `ctr images` on that node.
node_images() { ctr -a "$state/node-$1/containerd.sock" -n k8s.io images "${@:2}"; }

# Before 1.30, a kubelet has no podLogsDir. It always uses /var/log/pods, and deletes the logs of other nodes' pods there.
# Such a node's containerd and kubelet therefore share a mount namespace, in which that path is the node's own folder.
needs_mount_namespace() { ! is_at_least "$kubernetes_version" 1.30; }

start_node() {
  local n=$1 name=node-$1 folder=$state/node-$1
  local enter=(nsenter --net="/run/netns/lab-node-$n" --) new_mounts=()
  mkdir -p "$folder/cni" "$folder/kubelet" "$folder/manifests" "$folder/pods" /var/log/pods
  [ -f "$pki/$name.crt" ] || make_certificate "$name" "/O=system:nodes/CN=system:node:$name"
  make_kubeconfig "$folder/kubeconfig" "$name"
  make_control_group "$n"
  configure_containerd "$n"
  configure_kubelet "$n"

  if needs_mount_namespace; then
    # shellcheck disable=SC2016 # The inner shell expands these.
    new_mounts=(unshare --mount --propagation slave sh -c 'mount --bind "$0" /var/log/pods && exec "$@"' "$folder/pods")
  fi
  start "containerd-$n" "${enter[@]}" "${new_mounts[@]}" containerd -c "$folder/containerd.toml"
  for _ in $(seq 100); do
    if ctr -a "$folder/containerd.sock" version >/dev/null 2>&1; then break; fi
    sleep 0.1
  done
  node_images "$n" ls -q | grep -qF "$pause_image" || node_images "$n" import "$state/pause.tar" >/dev/null
  start_kubelet "$n"
  start "kube-proxy-$n" "${enter[@]}" "$kubernetes/bin/kube-proxy" --kubeconfig="$kubeconfig" \
    --hostname-override="$name" --proxy-mode=iptables --cluster-cidr="$pod_cidr" --conntrack-max-per-core=0 \
    --healthz-bind-address=127.0.0.1:10256
}

start_kubelet() {
  local n=$1 name=node-$1 folder=$state/node-$1
  local enter=(nsenter --net="/run/netns/lab-node-$n" --) same_mounts=()
  if needs_mount_namespace; then same_mounts=(nsenter --mount --target "$(<"$state/log/containerd-$n.pid")" --); fi
  start "kubelet-$n" "${enter[@]}" "${same_mounts[@]}" "$kubernetes/bin/kubelet" --config="$folder/kubelet.yaml" \
    --kubeconfig="$folder/kubeconfig" --hostname-override="$name" --node-ip="$(node_ip "$n")" --root-dir="$folder/kubelet" \
    --node-labels="topology.kubernetes.io/zone=zone-$n"
}

# restart_kubelet N FOLDER: pods that start afterwards have their logs in that folder of the node. Running pods are not affected.
restart_kubelet() {
  ! needs_mount_namespace || die "Kubernetes $kubernetes_version has no podLogsDir"
  mkdir -p "$state/node-$1/$2"
  stop "kubelet-$1"
  configure_kubelet "$1" "$2"
  start_kubelet "$1"
}

# A power failure: the link goes down, and every process of the node ends at once. The volumes stay.
kill_node() {
  local n=$1 daemon
  set_link "$n" down 2>/dev/null || true
  for daemon in kubelet containerd kube-proxy; do stop "$daemon-$n" -KILL; done
  # Repeated, because a process may fork meanwhile.
  for _ in 1 2 3; do
    pod_processes "$n" | xargs -r kill -KILL 2>/dev/null || true
    pgrep -f "containerd-shim.*$state/node-$n/" | xargs -r kill -KILL 2>/dev/null || true
    sleep 0.1
  done
}

configure_containerd() {
  local folder=$state/node-$1
  cat >"$folder/containerd.toml" <<TOML
version = 2
root = "$folder/containerd"
state = "$folder/run"
disabled_plugins = ["io.containerd.snapshotter.v1.btrfs", "io.containerd.snapshotter.v1.zfs", "io.containerd.snapshotter.v1.aufs", "io.containerd.snapshotter.v1.devmapper"]
[grpc]
  address = "$folder/containerd.sock"
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "$pause_image"
  restrict_oom_score_adj = true
  [plugins."io.containerd.grpc.v1.cri".cni]
    bin_dir = "/usr/lib/cni"
    conf_dir = "$folder/cni"
  [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
    runtime_type = "io.containerd.runc.v2"
    [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc.options]
      BinaryName = "$folder/runc"
TOML
  cat >"$folder/cni/10-pods.conflist" <<JSON
{"cniVersion": "0.4.0", "name": "pods", "plugins": [
  {"type": "bridge", "bridge": "cni0", "isGateway": true, "hairpinMode": true,
   "ipam": {"type": "host-local", "dataDir": "$folder/ipam", "ranges": [[{"subnet": "$(node_pod_cidr "$1")"}]], "routes": [{"dst": "0.0.0.0/0"}]}},
  {"type": "portmap", "capabilities": {"portMappings": true}}]}
JSON
  # The nodes share one file system. This wrapper of runc points a hostPath of /var/log/pods at the node's own folder.
  [ ! -x "$folder/runc" ] || return 0
  cat >"$folder/runc" <<SCRIPT
#!/bin/sh
for word; do
  [ "\${last:-}" != --bundle ] || sed -i 's|"source":"/var/log/pods"|"source":"$folder/pods"|g' "\$word/config.json"
  last=\$word
done
exec runc "\$@"
SCRIPT
  chmod +x "$folder/runc"
}

# configure_kubelet N [FOLDER OF THE LOGS]
configure_kubelet() {
  local name=node-$1 folder=$state/node-$1
  : >"$state/resolv.conf"
  cat >"$folder/kubelet.yaml" <<YAML
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {anonymous: {enabled: false}, webhook: {enabled: true}, x509: {clientCAFile: $pki/ca.crt}}
authorization: {mode: Webhook}
cgroupDriver: cgroupfs
cgroupRoot: /lab-$name
failSwapOn: false
clusterDNS: [$host_ip]
clusterDomain: cluster.local
containerRuntimeEndpoint: unix://$folder/containerd.sock
tlsCertFile: $pki/$name.crt
tlsPrivateKeyFile: $pki/$name.key
resolvConf: $state/resolv.conf
staticPodPath: $folder/manifests
imageGCHighThresholdPercent: 100
evictionHard: {memory.available: 100Mi}
YAML
  needs_mount_namespace || echo "podLogsDir: $folder/${2:-pods}" >>"$folder/kubelet.yaml"
  if is_at_least "$kubernetes_version" 1.31; then echo 'failCgroupV1: false' >>"$folder/kubelet.yaml"; fi
}
