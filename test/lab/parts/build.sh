# Gets the lab's programs, once for each machine: Debian's packages, downloads from npm and conda-forge, and Go modules that are compiled
# here. apt, npm, pip and Go use the machine's own settings.

packages=(containerd runc containernetworking-plugins etcd-server conntrack iptables ebtables socat ethtool iproute2
  buildah busybox debootstrap e2fsprogs procps openssl curl gcc libc6-dev)

build() {
  check_needs
  mkdir -p "$bin"
  # One build at a time.
  (
    flock 9
    install_packages
    # Downloads mostly wait, so they run beside the compiler.
    download_programs &
    compile_programs
    wait $!
  ) 9>"$cache/lock"
}

# For commands that tests run often. These programs are the last that the build gets.
build_once() {
  if [ ! -x "$bin/pause" ] || [ ! -d "$kubernetes" ]; then build; fi
}

install_packages() {
  local package service missing=()
  for package in "${packages[@]}"; do
    dpkg -s "$package" >/dev/null 2>&1 || missing+=("$package")
  done
  python3 -c 'import importlib.util as u, sys; sys.exit(not u.find_spec("pip"))' 2>/dev/null || missing+=(python3-pip)
  [ ${#missing[@]} -gt 0 ] || return 0
  say "installing ${missing[*]}"
  apt-get update -qq >/dev/null
  DEBIAN_FRONTEND=noninteractive apt-get install -qq -y --no-install-recommends "${missing[@]}" >/dev/null
  # The lab runs its own instances.
  for service in etcd containerd; do systemctl disable --now "$service" >/dev/null 2>&1 || true; done
}

# fetch_conda PREFIX PACKAGE VERSION
fetch_conda() {
  say "fetching $2 $3 from conda-forge"
  rm -rf "$1"
  node "$here/fetch.ts" "$@"
}

download_programs() {
  local folder
  if [ ! -x "$bin/helm" ]; then
    say 'fetching kubectl and Helm'
    folder=$(mktemp -d -p "$cache")
    node "$here/fetch.ts" "$folder"
    mv "$folder/kubectl" "$folder/helm" "$bin/"
    rm -r "$folder"
  fi
  if [ ! -d "$kubernetes" ]; then
    fetch_conda "$kubernetes.tmp" kubernetes-server "$kubernetes_version"
    mv "$kubernetes.tmp" "$kubernetes"
  fi
}

compile_programs() {
  go_build coredns .
  # This version is under the MPL. Later ones need modules that are not open source.
  go_build consul github.com/hashicorp/consul '-X github.com/hashicorp/consul/version.GitCommit=lab'
  [ -x "$bin/pause" ] || gcc -O2 -static -o "$bin/pause" "$here/programs/pause.c"
}

# go_build NAME PACKAGE [LINKER_FLAGS]: the module in programs/NAME fixes the versions.
go_build() {
  [ ! -x "$bin/$1" ] || return 0
  say "compiling $1, which takes minutes"
  CGO_ENABLED=0 go build -C "$here/programs/$1" -buildvcs=false -trimpath -ldflags "-s -w ${3:-}" -o "$bin/$1.tmp" "$2"
  mv "$bin/$1.tmp" "$bin/$1"
}
