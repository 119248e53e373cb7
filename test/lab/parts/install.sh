# The README's install, on the lab instead of kind.

# step NUMBER TEXT
step() { say "step $1 of 4, after $((SECONDS / 60)) min: $2"; }

install_chart() {
  local image
  check_needs
  describe_changes
  cd "$project" || exit
  image=distributed-logger:$(node -p "require('./package.json').version")

  step 1 "getting the lab's programs"
  build
  step 2 'starting the cluster'
  cluster_up
  eval "$(print_env)"
  step 3 'building the images'
  # By itself first, because the next command prints no progress.
  LAB_NO_NODES=yes build_image "$image" .
  LAB=$here/lab IMAGE=$image IMAGES_LOADED='' node test/support/kube-images.ts
  step 4 'installing the chart'
  kubectl config set-context --current --namespace logs
  helm upgrade --install distributed-logger charts/distributed-logger --set collector.enabled=true --create-namespace --wait

  cat <<TEXT

The chart is installed, after $((SECONDS / 60)) min. To use kubectl and Helm, run this as root:

  eval "\$($here/lab env)"
  kubectl get pods -L distributed-logger/role -o wide

The nodes cannot pull public images. To remove the lab:

  LAB_DISPOSABLE=yes $here/lab down
TEXT
}
