# etcd, Kubernetes' control plane and CoreDNS, as processes of the host.

etcd_url=http://127.0.0.1:23790
etcd_peer_url=http://127.0.0.1:23791

start_control_plane() {
  # Without notices of progress, a watch that names no version ends with "Too large resource version" on etcd 3.4.
  start etcd etcd --data-dir "$state/etcd" --unsafe-no-fsync --log-level error --experimental-watch-progress-notify-interval 1s \
    --listen-client-urls "$etcd_url" --advertise-client-urls "$etcd_url" \
    --listen-peer-urls "$etcd_peer_url" --initial-advertise-peer-urls "$etcd_peer_url" \
    --initial-cluster "default=$etcd_peer_url"
  start_api_server
  start kube-controller-manager "$kubernetes/bin/kube-controller-manager" --kubeconfig="$kubeconfig" --leader-elect=false \
    --service-account-private-key-file="$pki/sa.key" --root-ca-file="$pki/ca.crt" --use-service-account-credentials \
    --cluster-signing-cert-file="$pki/ca.crt" --cluster-signing-key-file="$pki/ca.key" \
    --controllers='*,-nodeipam,-node-route-controller,-service-lb-controller'
  start kube-scheduler "$kubernetes/bin/kube-scheduler" --kubeconfig="$kubeconfig" --leader-elect=false
  start_dns
}

stop_control_plane() {
  local name
  for name in kube-scheduler kube-controller-manager coredns kube-apiserver etcd; do stop "$name"; done
}

is_api_server_ready() { kubectl get --raw=/readyz >/dev/null 2>&1; }

start_api_server() {
  start kube-apiserver "$kubernetes/bin/kube-apiserver" --etcd-servers="$etcd_url" \
    --secure-port=6443 --bind-address="$host_ip" --advertise-address="$host_ip" \
    --tls-cert-file="$pki/apiserver.crt" --tls-private-key-file="$pki/apiserver.key" --client-ca-file="$pki/ca.crt" \
    --service-account-key-file="$pki/sa.pub" --service-account-signing-key-file="$pki/sa.key" \
    --service-account-issuer=https://kubernetes.default.svc --service-cluster-ip-range="$service_cidr" \
    --authorization-mode=Node,RBAC --enable-admission-plugins=NodeRestriction \
    --kubelet-client-certificate="$pki/admin.crt" --kubelet-client-key="$pki/admin.key" \
    --kubelet-preferred-address-types=InternalIP --allow-privileged=true
  for _ in $(seq 200); do
    if is_api_server_ready; then return 0; fi
    sleep 0.2
  done
  kubectl get --raw=/readyz >/dev/null || die "the API server did not start; see $state/log/kube-apiserver.log"
}

start_dns() {
  cat >"$state/Corefile" <<COREFILE
.:53 {
  bind $host_ip
  errors
  kubernetes cluster.local { kubeconfig $kubeconfig lab
    ttl 1
  }
}
COREFILE
  start coredns "$bin/coredns" -conf "$state/Corefile"
}
