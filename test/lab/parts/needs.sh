# What must hold before the lab changes the machine: its owner's consent, and the needs that the lab cannot install.

free_space_gb=10

describe_changes() {
  cat >&2 <<TEXT
The lab is for a machine that you can throw away. As root, it
  - installs Debian packages, among them containerd, etcd, Buildah and iptables;
  - stops and disables the services containerd and etcd;
  - turns on IP forwarding, adds a bridge and network namespaces, and takes over the routes to
    10.200.0.0/24, 10.201.0.0/16, $service_cidr and $pod_cidr;
  - creates control groups and mounts, and deletes every network namespace named cni-*, even those of other programs;
  - writes to $cache, $state and the caches of Go and npm,
    and deletes /var/lib/distributed-logger together with the cluster.
A first install takes up to 40 minutes on two slow cores, mostly to compile. Later ones reuse the programs and images.
TEXT
}

# with_consent COMMAND...
with_consent() {
  if [ "${LAB_DISPOSABLE:-}" != yes ]; then
    describe_changes
    die "nothing was changed. If this machine is disposable, set LAB_DISPOSABLE=yes. '$here/lab check' names what it lacks"
  fi
  # The check names root together with all else that is missing.
  [ "$EUID" -eq 0 ] || check_needs
  "$@"
}

check_needs() {
  local missing
  missing=$(missing_needs)
  [ -n "$missing" ] || return 0
  say 'this machine lacks:'
  printf '%s\n' "$missing" >&2
  exit 1
}

lacks() { printf '  - %s\n' "$*"; }

missing_needs() {
  [ "$EUID" -eq 0 ] || lacks 'root'
  missing_system /etc/os-release
  missing_programs
  missing_version
  missing_control_groups "$cgroups"
  missing_kernel_features
  missing_space
}

# missing_system OS_RELEASE: the flags of etcd and containerd, and the libraries in the images, are those of this release.
missing_system() {
  if ! grep -qsx "VERSION_CODENAME=$debian_release" "$1"; then
    lacks "Debian 12 ($debian_release)"
  elif [ -z "$(debian_mirror)" ]; then
    lacks "a source of apt for '$debian_release main'"
  fi
  [ "$HOSTTYPE" = x86_64 ] || lacks 'an x86-64 processor'
}

missing_programs() {
  local program
  for program in apt-get dpkg ldconfig flock nsenter setsid unshare npm go; do
    command -v "$program" >/dev/null || lacks "$program on PATH"
  done
  [ -d "$project/node_modules" ] || lacks "the project's dependencies: run 'npm ci' in $project"
}

missing_version() {
  [[ $kubernetes_version =~ ^1\.[0-9]+\.[0-9]+$ ]] ||
    lacks "a full version in LAB_KUBERNETES, such as 1.29.4, instead of '$kubernetes_version'"
}

# missing_control_groups ROOT: the controllers that the kubelet and the faults of slow disks use.
missing_control_groups() {
  local controller version absent=()
  if is_cgroup_v2 "$1"; then
    version=v2
    for controller in cpu cpuset io memory pids; do
      grep -qw "$controller" "$1/cgroup.controllers" || absent+=("$controller")
    done
  else
    version=v1
    for controller in blkio cpu cpuacct cpuset devices freezer memory pids; do
      [ -e "$1/$controller/cgroup.procs" ] || absent+=("$controller")
    done
  fi
  [ ${#absent[@]} -eq 0 ] || lacks "these controllers of cgroup $version in $1: ${absent[*]}"
}

missing_kernel_features() {
  grep -qsw overlay /proc/filesystems || has_module overlay || lacks "the kernel's module overlay"
  [ -d /proc/sys/net/bridge ] || has_module br_netfilter || lacks "the kernel's module br_netfilter"
  if [ "$EUID" -eq 0 ] && command -v unshare >/dev/null && ! unshare --net --mount true 2>/dev/null; then
    lacks 'the right to create namespaces: use a virtual machine, not a container'
  fi
}

# Without root, modprobe is seldom on PATH.
has_module() { PATH=$PATH:/usr/sbin modprobe --dry-run --quiet "$1" 2>/dev/null; }

# Only before the first build, which takes most of the space.
missing_space() {
  local folder=$cache available_gb
  [ ! -x "$bin/consul" ] || return 0
  until [ -d "$folder" ]; do folder=$(dirname "$folder"); done
  available_gb=$(df --block-size=1G --output=avail "$folder" | tail -n 1)
  [ "$((available_gb))" -ge "$free_space_gb" ] || lacks "$free_space_gb GB of free space in $folder"
}

# Prints the mirror that apt uses on this machine, or nothing.
debian_mirror() {
  local mirror
  # shellcheck disable=SC2016 # apt expands this field.
  read -r mirror < <(apt-get indextargets --no-release-info --format '$(REPO_URI)' \
    'Identifier: Packages' "Release: $debian_release" 'Component: main' 2>/dev/null) || return 0
  mirror=${mirror%/}
  # Debian's cloud images name a file that lists the mirrors.
  if [[ $mirror == mirror+file:* ]]; then mirror=$(awk '/^[a-z]/ { print $1; exit }' "${mirror#mirror+file:}"); fi
  echo "$mirror"
}
