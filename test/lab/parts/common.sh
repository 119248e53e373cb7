# The folders, addresses and helpers that the lab's scripts share. The caller sets `here` to the lab's folder.
# shellcheck disable=SC2034 # Each script uses only some of these variables.

project=${here%/test/lab}
cache=${LAB_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/kubernetes-lab}
state=${LAB_STATE:-/var/tmp/kubernetes-lab}
bin=$cache/bin
kubeconfig=$state/admin.kubeconfig
cgroups=/sys/fs/cgroup

# A cluster keeps its version, because tests restart its nodes.
cluster_version=$(cat "$state/version" 2>/dev/null) || true
kubernetes_version=${LAB_KUBERNETES:-${cluster_version:-1.34.3}}
kubernetes=$cache/kubernetes-$kubernetes_version

debian_release=bookworm
node_count=3
host_ip=10.200.0.1 # The host on the nodes' bridge, with the API server and DNS.
service_cidr=10.96.0.0/16
pod_cidr=10.244.0.0/16
pause_image=localhost/pause:lab

say() { printf 'lab: %s\n' "$*" >&2; }

die() {
  say "$*"
  exit 1
}

# is_at_least VERSION MINIMUM
is_at_least() { printf '%s\n' "$2" "$1" | sort --version-sort --check=quiet; }

node_ip() { echo "10.200.0.$((10 + $1))"; }
node_pod_cidr() { echo "10.244.$1.0/24"; }
kubectl() { KUBECONFIG=$kubeconfig "$bin/kubectl" "$@"; }
buildah() { command buildah --root "$cache/images" --runroot "$state/images" --storage-driver overlay "$@"; }

# is_cgroup_v2 ROOT: a machine that mounts both versions counts as v1, as it does for the kubelet.
is_cgroup_v2() { [ -e "$1/cgroup.controllers" ]; }

# Prints the numbers of the nodes that exist.
nodes() {
  local folder
  for folder in "$state"/node-*; do
    if [ -d "$folder" ]; then echo "${folder##*-}"; fi
  done
}

# save_image NAME ARCHIVE: from Buildah's store.
save_image() { buildah push --quiet "$1" "docker-archive:$2:$1" >/dev/null; }

unmount_below() {
  grep -oE " $1/[^ ]+" /proc/mounts | sort -r | xargs -r umount -l 2>/dev/null || true
}

# start NAME COMMAND...: runs it in the background. test/faults/lab.ts relies on the names of the log and of the pid file.
start() {
  local name=$1
  shift
  mkdir -p "$state/log"
  setsid nohup "$@" >>"$state/log/$name.log" 2>&1 </dev/null &
  echo $! >"$state/log/$name.pid"
}

# stop NAME [-KILL]: without the signal, the process has 5 s to end.
stop() {
  local file=$state/log/$1.pid signal=${2:--TERM} pid
  [ -f "$file" ] || return 0
  pid=$(<"$file")
  rm -f "$file"
  kill "$signal" "$pid" 2>/dev/null || return 0
  [ "$signal" != -KILL ] || return 0
  for _ in $(seq 50); do
    kill -0 "$pid" 2>/dev/null || return 0
    sleep 0.1
  done
  kill -KILL "$pid" 2>/dev/null || true
}
