{{/*
What cannot change while a release runs. Kubernetes refuses some of it, but only after Helm has changed other objects; the rest would
begin an empty log or leave no leader. So it is refused here, before anything is applied, by comparing the values with the StatefulSets in
the cluster. `lookup` finds none at a first installation, and in `helm template`, as GitOps tools call it. Without a StatefulSet
nothing runs, and its part may change.
*/}}
{{- define "distributed-logger.checkRunning" -}}
{{- $fullname := include "distributed-logger.fullname" . -}}
{{- $selector := include "distributed-logger.selectorLabels" (list . "logger") | fromYaml -}}
{{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items -}}
{{- if deepEqual .spec.selector.matchLabels $selector -}}
{{- if ne .metadata.name $fullname -}}
{{- fail (printf "this upgrade would rename the loggers' StatefulSet from %s to %s, and the loggers would start with an empty log on new volumes. Set fullnameOverride=%s, or install another release" .metadata.name $fullname .metadata.name) -}}
{{- end -}}
{{- include "distributed-logger.checkRunningVersion" (list $ .) -}}
{{- include "distributed-logger.checkVolume" (list . "logger" $.Values.logger) -}}
{{- include "distributed-logger.checkAtOnce" (list $ . "logger") -}}
{{- $cluster := include "distributed-logger.cluster" $ -}}
{{- $before := (lookup "v1" "ConfigMap" $.Release.Namespace $fullname | dig "data" "DLOG_CLUSTER" $cluster) -}}
{{- if ne $before $cluster -}}
{{- fail (printf "logger.cluster would change from %s to %s, but loggers with different cluster names cannot replicate to each other. Set logger.cluster=%s" $before $cluster $before) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- if .Values.consul.enabled -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (printf "%s-consul" $fullname) -}}
{{- if lt (int $.Values.consul.replicas) (int .spec.replicas) -}}
{{- fail (printf "consul.replicas cannot go down from %v to %v: Consul would still count the removed servers in its majority. See docs/how-to/install.md" .spec.replicas $.Values.consul.replicas) -}}
{{- end -}}
{{- include "distributed-logger.checkVolume" (list . "consul" $.Values.consul) -}}
{{- include "distributed-logger.checkAtOnce" (list $ . "consul") -}}
{{- include "distributed-logger.checkStoredSecrets" (list $ .) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* Takes (list <StatefulSet> "role" <values of the role>). */}}
{{- define "distributed-logger.checkVolume" -}}
{{- $claim := (index (index . 0).spec.volumeClaimTemplates 0).spec -}}
{{- $role := index . 1 -}}
{{- $persistence := (index . 2).persistence -}}
{{- $size := $claim.resources.requests.storage -}}
{{- if ne (include "distributed-logger.bytes" $size) (include "distributed-logger.bytes" $persistence.size) -}}
{{- fail (printf "%s.persistence.size is %s and cannot change in place. See docs/how-to/install.md" $role $size) -}}
{{- end -}}
{{- if ne ($claim.storageClassName | default "") ($persistence.storageClass | default "") -}}
{{- fail (printf "%s.persistence.storageClass is %q and cannot change in place. See docs/how-to/install.md" $role ($claim.storageClassName | default "")) -}}
{{- end -}}
{{- end -}}

{{/*
The settings that must not change in a rolling update, as JSON. `mark` shows in a pod's spec that it has the setting. Pods with and without
TLS cannot talk to each other. An install with its own certificates passes that check, but may still be open: generated tokens would then
lock its clients out unannounced.
*/}}
{{- define "distributed-logger.atOnce" -}}
{{- $settings := list (dict "role" "logger" "name" "peers.tls" "mark" "/secrets/peer-tls" "isWanted" (not (empty .Values.peers.tls.secretName))) -}}
{{- if .Values.consul.enabled -}}
{{- $settings = append $settings (dict "role" "consul" "name" "consul.tls" "mark" "/secrets/tls" "isWanted" (not (empty .Values.consul.tls.secretName))) -}}
{{- $settings = append $settings (dict "role" "consul" "name" "consul.gossip" "mark" "-encrypt=" "isWanted" (not (empty .Values.consul.gossip.keySecret.name))) -}}
{{- end -}}
{{- $generated := include "distributed-logger.generatedName" (list . "") -}}
{{- if and .generatesTokens (hasPrefix $generated .Values.api.tokens.secretName) (not (hasPrefix $generated .Values.peers.tls.secretName)) -}}
{{- $settings = append $settings (dict "role" "logger" "name" "api.tokens" "mark" "/secrets/api-tokens" "isWanted" true) -}}
{{- end -}}
{{- if and .Values.secrets.generate .Values.consul.enabled (hasPrefix $generated .Values.consul.acl.managementSecret.name) -}}
{{- $settings = append $settings (dict "role" "consul" "name" "consul.acl" "mark" "initial_management" "isWanted" true) -}}
{{- end -}}
{{- toJson $settings -}}
{{- end -}}

{{/* Takes (list $ <StatefulSet> "role"). */}}
{{- define "distributed-logger.checkAtOnce" -}}
{{- $root := first . -}}
{{- $pod := toJson (index . 1).spec.template -}}
{{- $advice := "%s must change in all pods at once, so delete the StatefulSets first. The volumes remain. See docs/how-to/secure.md" -}}
{{- range include "distributed-logger.atOnce" $root | fromJsonArray -}}
{{- if and (eq .role (last $)) (ne (contains .mark $pod) .isWanted) -}}
{{- if $root.Values.secrets.generate }}{{ fail (include "distributed-logger.closingAdvice" (list $root $root.Release.Namespace)) }}{{ end -}}
{{- fail (printf $advice .name) -}}
{{- end -}}
{{- end -}}
{{- /* A generated certificate has an authority of its own, so pods that have it trust no other. */ -}}
{{- $isLogger := eq (last .) "logger" -}}
{{- $generated := include "distributed-logger.generatedName" (list $root ($isLogger | ternary "peer-tls" "consul-tls")) -}}
{{- if ne (contains (quote $generated) $pod) (eq $generated ($isLogger | ternary $root.Values.peers $root.Values.consul).tls.secretName) -}}
{{- fail (printf $advice ($isLogger | ternary "peers.tls" "consul.tls")) -}}
{{- end -}}
{{- end -}}

{{/* Takes (list $ "namespace, or a variable for it"). */}}
{{- define "distributed-logger.closingAdvice" -}}
{{- $fullname := include "distributed-logger.fullname" (first .) -}}
this install lacks TLS between its pods or tokens, and a rolling update cannot turn them on. To close the install, run `kubectl --namespace {{ last . }} delete statefulset --cascade=foreground {{ $fullname }}{{ if (first .).Values.consul.enabled }} {{ $fullname }}-consul{{ end }}` and upgrade again. The records remain, appends pause until the new pods are ready, and clients then need a token unless you set api.open=true. To keep the install open, set secrets.generate=false. See docs/how-to/upgrade.md#close-an-open-install
{{- end -}}

{{/* The generated Secrets whose values Consul stores on its volumes, as JSON for src/tools/secrets/stored.ts. Takes (list $ "namespace, or a variable for it"). */}}
{{- define "distributed-logger.storedSecrets" -}}
{{- $root := first . -}}
{{- $secrets := list -}}
{{- range $root.generatedSecrets -}}
{{- if has .name (list $root.Values.consul.acl.managementSecret.name $root.Values.consul.gossip.keySecret.name) -}}
{{- $secrets = append $secrets (pick . "namespace" "name") -}}
{{- end -}}
{{- end -}}
{{- $selector := include "distributed-logger.podSelector" $root | replace "component=logger" "component=consul" -}}
{{- $deleteServers := printf "kubectl --namespace %s delete statefulset --cascade=foreground %s-consul" (last .) (include "distributed-logger.fullname" $root) -}}
{{- $deleteVolumes := printf "kubectl --namespace %s delete pvc --selector %s" (last .) $selector -}}
{{- $advice := printf "is missing, and a new one would not replace the value that Consul has stored on its volumes. To replace that value, run `%s` and `%s`, and upgrade again. The records remain, and appends continue while the loggers keep their leader. To restore the Secret instead, see docs/how-to/runbooks/consul-secrets.md" $deleteServers $deleteVolumes -}}
{{- dict "secrets" $secrets "selector" $selector "advice" $advice | toJson -}}
{{- end -}}

{{/* The check of src/tools/secrets/stored.ts, because Helm does not show why a Job failed. Takes (list $ <Consul's StatefulSet>). */}}
{{- define "distributed-logger.checkStoredSecrets" -}}
{{- $namespace := (first .).Release.Namespace -}}
{{- $set := last . -}}
{{- $stored := include "distributed-logger.storedSecrets" (list (first .) $namespace) | fromJson -}}
{{- range $secret := $stored.secrets -}}
{{- if not (lookup "v1" "Secret" $namespace $secret.name) -}}
{{- range until (int $set.spec.replicas) -}}
{{- $pod := lookup "v1" "Pod" $namespace (printf "%s-%d" $set.metadata.name .) -}}
{{- $isIdle := or (eq (dig "status" "phase" "" $pod) "Pending") (dig "metadata" "deletionTimestamp" "" $pod) -}}
{{- if and (not $isIdle) (contains (quote $secret.name) (toJson $pod.spec)) -}}
{{- fail (printf "The Secret %s %s" $secret.name $stored.advice) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/*
Refuses memory limits that cannot run, and sizes whose unit is wrong or missing: 500m is half a byte.
Some provisioners round a volume up, and its size cannot change in
place, so a StatefulSet that exists keeps it.
*/}}
{{- define "distributed-logger.checkSizes" -}}
{{- $fullname := include "distributed-logger.fullname" . -}}
{{- $leastMemoryMi := dict "logger.resources.limits.memory" 64 "producer.resources.limits.memory" 24 "collector.resources.limits.memory" 64 "consul.resources.limits.memory" 24 "consul.acl.resources.limits.memory" 12 -}}
{{- range $role, $name := dict "logger" $fullname "consul" (printf "%s-consul" $fullname) "producer" "" "collector" "" -}}
{{- $values := get $.Values $role -}}
{{- if or (eq $role "logger") $values.enabled -}}
{{- $sizes := dict "resources.limits.memory" (($values.resources).limits).memory "acl.resources.limits.memory" ((($values.acl).resources).limits).memory -}}
{{- if and $name (not (lookup "apps/v1" "StatefulSet" $.Release.Namespace $name)) -}}
{{- $_ := set $sizes "persistence.size" $values.persistence.size -}}
{{- end -}}
{{- range $path, $size := $sizes -}}
{{- $bytes := include "distributed-logger.bytes" ($size | default 0) | float64 -}}
{{- if and (lt $bytes 1e6) (or $bytes (eq $path "persistence.size")) -}}
{{- fail (printf "%s.%s is %v, which is %v bytes. Write the unit as Mi or Gi" $role $path $size $bytes) -}}
{{- end -}}
{{- $leastMi := get $leastMemoryMi (printf "%s.%s" $role $path) | default 0 -}}
{{- if and $bytes (lt $bytes (mulf $leastMi 1048576)) -}}
{{- fail (printf "%s.%s is %v, but the container needs at least %dMi to run" $role $path $size $leastMi) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
