# A bridge joins the host and the nodes' network namespaces. The host reaches the addresses of nodes, pods and Services.
# NetworkPolicies are stored, but not enforced.

bridge=lab0

network_up() {
  # Debian's kernel has this as a module. Without it, a Service's answers to a pod on the same node bypass kube-proxy's rules.
  [ -d /proc/sys/net/bridge ] || modprobe br_netfilter
  ip link show "$bridge" >/dev/null 2>&1 || ip link add "$bridge" type bridge
  ip addr replace "$host_ip/24" dev "$bridge"
  ip link set "$bridge" up
  sysctl -qw net.ipv4.ip_forward=1
  # Packets for the cluster must not leave the machine, even while nodes are down.
  ip route replace unreachable "$service_cidr" metric 4000
  ip route replace unreachable "$pod_cidr" metric 4000
}

network_down() {
  local n namespace
  for n in $(nodes); do
    ip netns del "lab-node-$n" 2>/dev/null || true
    ip link del "lab-n$n" 2>/dev/null || true
  done
  ip link del "$bridge" 2>/dev/null || true
  for namespace in $(ip netns list 2>/dev/null | grep -o '^cni-[^ ]*'); do
    ip netns del "$namespace" 2>/dev/null || true
  done
  ip route del unreachable "$service_cidr" metric 4000 2>/dev/null || true
  ip route del unreachable "$pod_cidr" metric 4000 2>/dev/null || true
}

# in_node N COMMAND...
in_node() { nsenter --net="/run/netns/lab-node-$1" -- "${@:2}"; }

# set_link N up|down
set_link() { ip link set "lab-n$1" "$2"; }

connect_node() {
  local n=$1 namespace=lab-node-$1
  [ -e "/run/netns/$namespace" ] || ip netns add "$namespace"
  if ! ip link show "lab-n$n" >/dev/null 2>&1; then
    ip link add "lab-n$n" type veth peer name eth0 netns "$namespace"
    ip link set "lab-n$n" master "$bridge"
  fi
  set_link "$n" up
  in_node "$n" ip link set lo up
  in_node "$n" ip link set eth0 up
  in_node "$n" ip addr replace "$(node_ip "$n")/24" dev eth0
  in_node "$n" sysctl -qw net.ipv4.ip_forward=1
  in_node "$n" sysctl -qw net.bridge.bridge-nf-call-iptables=1 2>/dev/null || true
  in_node "$n" ip route replace unreachable default metric 4000
}

# The host and every node get a route to each node's pods. The host reaches Services through a node's kube-proxy.
add_routes() {
  local n other
  for n in $(nodes); do
    ip route replace "$(node_pod_cidr "$n")" via "$(node_ip "$n")"
    for other in $(nodes); do
      [ "$n" = "$other" ] || in_node "$n" ip route replace "$(node_pod_cidr "$other")" via "$(node_ip "$other")"
    done
  done
  for n in $(nodes); do ip route replace "$service_cidr" via "$(node_ip "$n")" metric $((100 + n)); done
}
