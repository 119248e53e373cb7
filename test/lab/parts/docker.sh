# What `engine` and the shims share: where the lab's Docker is, and how images get into it.

docker_state=$state-docker
docker_home=$cache/docker
export DOCKER_HOST=unix://$docker_state/docker.sock

docker() { "$docker_home/usr/bin/docker" "$@"; }

# import_image NAME: from Buildah's store into Docker's.
import_image() {
  local archive
  archive=$(mktemp -u --suffix=.tar)
  save_image "$1" "$archive"
  docker load --quiet --input "$archive" >&2
  rm -f "$archive"
}
