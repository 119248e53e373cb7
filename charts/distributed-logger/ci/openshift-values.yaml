# OpenShift, which chooses the user and groups of every pod (the SecurityContextConstraints restricted-v2).
podSecurityContext:
  runAsUser: null
  runAsGroup: null
  fsGroup: null
consul:
  podSecurityContext:
    runAsUser: null
    runAsGroup: null
    fsGroup: null
# With the collector, whose ServiceAccount needs the SecurityContextConstraints privileged. SELinux would hide the nodes' log files.
collector:
  podSecurityContext:
    seLinuxOptions:
      type: spc_t
