# Starts and removes the whole cluster.

nodes_ready_seconds=240

print_env() { echo "export KUBECONFIG=$kubeconfig PATH=$bin:\$PATH"; }

cluster_up() {
  local n
  build
  if [ -f "$kubeconfig" ] && is_api_server_ready; then
    check_cluster_version
    say 'the cluster is already up'
    return 0
  fi
  cluster_down
  mkdir -p "$state"
  echo "$kubernetes_version" >"$state/version"
  make_authority
  make_kubeconfig "$kubeconfig" admin
  network_up
  start_control_plane
  start_provisioner
  if needs_mount_namespace; then share_volumes; fi
  python3 "$here/pause-image.py" "$state/pause.tar" "$pause_image" "$bin/pause"
  for n in $(seq "$node_count"); do
    mkdir -p "$state/node-$n"
    connect_node "$n"
  done
  add_routes
  for n in $(nodes); do start_node "$n"; done
  await_nodes
}

check_cluster_version() {
  [ "${cluster_version:-$kubernetes_version}" = "$kubernetes_version" ] ||
    die "the cluster runs Kubernetes $cluster_version, not $kubernetes_version. Remove it first with '$here/lab down'"
}

# It polls, because `kubectl wait` fails at once for a node that has not registered yet.
await_nodes() {
  for _ in $(seq "$nodes_ready_seconds"); do
    if [ "$(kubectl get nodes --no-headers 2>/dev/null | grep -cw Ready)" = "$node_count" ]; then
      say "$node_count nodes of Kubernetes $kubernetes_version are ready"
      return 0
    fi
    sleep 1
  done
  die "the nodes did not get ready; see $state/log"
}

cluster_down() {
  local n
  for n in $(nodes); do kill_node "$n"; done
  stop volumes
  stop_control_plane
  network_down
  unmount_below "$state"
  remove_control_groups
  # The chart's collector.hostPath. A new cluster would otherwise receive the queued lines of this one.
  if [ -n "$(nodes)" ]; then rm -rf /var/lib/distributed-logger; fi
  rm -rf "$state"
}

remove_lab() {
  cluster_down
  "$here/engine" down
  say "the cluster is removed. Debian's packages, the disabled services, IP forwarding, $cache and the caches of Go, npm and the tests stay"
}
