# Runs Skaffold against the lab. `dev` and `run` also need the Docker of `engine up`.

skaffold_module=github.com/GoogleContainerTools/skaffold/v2

run_skaffold() {
  build_once
  go_build skaffold "$skaffold_module/cmd/skaffold" "-X $skaffold_module/pkg/skaffold/version.version=v2.16.1"
  # Skaffold 2.16 cannot use Helm 4.
  if [ ! -x "$bin/helm3/helm" ]; then
    fetch_conda "$cache/helm3" kubernetes-helm 3.17.3
    install -D "$cache/helm3/bin/helm" "$bin/helm3/helm"
  fi
  # If the context has a name like kind's, Skaffold loads images with `kind` instead of pushing them.
  if [ -n "${DOCKER_HOST:-}" ] && [ -f "$kubeconfig" ]; then
    cp "$kubeconfig" "$state/kind.kubeconfig"
    kubeconfig=$state/kind.kubeconfig
    kubectl config rename-context "$(kubectl config current-context)" kind-lab >/dev/null
  fi
  SKAFFOLD_UPDATE_CHECK=false KUBECONFIG=$kubeconfig PATH=$bin/helm3:$bin:$PATH exec "$bin/skaffold" "$@"
}
