{{/*
Refuses an upgrade whose rollout would cost a StatefulSet its majority. With podManagementPolicy Parallel, Kubernetes replaces pods from
the highest number down and waits for each, but it does not look at those below. So pods that are down are safe only at the top.

Takes (list $ "suffix of the StatefulSet's name" <its pod template>). Gives the annotation by which the next upgrade knows whether it
changes that template. As in _running.tpl, `lookup` finds nothing in `helm template`.
*/}}
{{- define "distributed-logger.checkRollout" -}}
{{- $root := index . 0 -}}
{{- $name := print (include "distributed-logger.fullname" $root) (index . 1) -}}
{{- $checksum := index . 2 | fromYaml | toJson | sha256sum -}}
{{- $set := lookup "apps/v1" "StatefulSet" $root.Release.Namespace $name -}}
{{- if and $set (eq $root.Values.rollout.strategy "RollingUpdate") (not $root.Values.rollout.allowDowntime) -}}
{{- $replicas := int $set.spec.replicas -}}
{{- $changes := ne $checksum (dig "metadata" "annotations" "checksum/pod" "" $set) -}}
{{- $resumes := eq $set.spec.updateStrategy.type "OnDelete" -}}
{{- $ready := dig "status" "readyReplicas" 0 $set | int -}}
{{- if and (or $changes $resumes) (lt $ready $replicas) (eq $ready (add1 (div $replicas 2) | int)) -}}
{{- $down := list -}}
{{- range $index := until $replicas -}}
{{- $podName := printf "%s-%d" $name $index -}}
{{- $pod := lookup "v1" "Pod" $root.Release.Namespace $podName -}}
{{- $isOutdated := or $changes (ne (dig "metadata" "labels" "controller-revision-hash" "" $pod) (dig "status" "updateRevision" "" $set)) -}}
{{- if not (include "distributed-logger.isReady" $pod) -}}
{{- $down = append $down $podName -}}
{{- else if and $down $isOutdated -}}
{{- fail (printf "these pods are not ready: %s. This upgrade would restart %s first, which would leave no majority. Wait until the pods are ready, or fix them. If this upgrade is the fix, add --set rollout.strategy=OnDelete, delete the unready pods, and upgrade again with RollingUpdate once they are ready. To accept the outage, add --set rollout.allowDowntime=true. See docs/how-to/upgrade.md" (join ", " $down) $podName) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
checksum/pod: {{ $checksum }}
{{- end -}}

{{/* "true" if the pod is ready and not being deleted. */}}
{{- define "distributed-logger.isReady" -}}
{{- if not (dig "metadata" "deletionTimestamp" "" .) -}}
{{- range dig "status" "conditions" list . -}}
{{- if and (eq .type "Ready") (eq .status "True") }}true{{ end -}}
{{- end -}}
{{- end -}}
{{- end -}}
