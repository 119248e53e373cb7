# The control group that contains a node's pods, under cgroup v1 and v2.

# make_control_group N
make_control_group() {
  if is_cgroup_v2 "$cgroups"; then make_v2_group "lab-node-$1"; else make_v1_groups "lab-node-$1"; fi
}

make_v1_groups() {
  local controller
  for controller in "$cgroups"/*/; do
    controller=${controller%/}
    [ "${controller##*/}" != unified ] || continue
    mkdir -p "$controller/$1" 2>/dev/null || true
    if [ "${controller##*/}" = cpuset ]; then
      cat "$controller/cpuset.cpus" >"$controller/$1/cpuset.cpus"
      cat "$controller/cpuset.mems" >"$controller/$1/cpuset.mems"
    fi
  done
}

# The kubelet refuses a group that lacks a controller, and a group has only those that its parent enables. Enabling them in the group
# as well keeps systemd from disabling them in the root.
make_v2_group() {
  local controllers
  controllers=$(sed -E 's/\S+/+&/g' "$cgroups/cgroup.controllers")
  mkdir -p "$cgroups/$1"
  echo "$controllers" >"$cgroups/cgroup.subtree_control"
  echo "$controllers" >"$cgroups/$1/cgroup.subtree_control"
}

# pod_processes N: prints the ids of all processes in the node's pods.
pod_processes() {
  local root=$cgroups
  is_cgroup_v2 "$cgroups" || root=$cgroups/pids
  find "$root/lab-node-$1" -name cgroup.procs -exec cat {} + 2>/dev/null
}

remove_control_groups() {
  local group
  for group in "$cgroups"/lab-node-* "$cgroups"/*/lab-node-*; do
    find "$group" -depth -type d -exec rmdir {} + 2>/dev/null || true
  done
}
