{{/*
The Job runs before extraObjects exist, so it gets temporary copies of those that its pod names: pull Secrets and a PriorityClass. The
originals cannot become hooks, which Helm deletes at each upgrade and leaves behind at an uninstall. Renders the copies, and changes the
pod to name them. Takes (list $ <the pod's settings>).
*/}}
{{- define "distributed-logger.copyExtraObjects" -}}
{{- $root := first . -}}
{{- $pod := last . -}}
{{- range $index, $template := $root.Values.extraObjects -}}
{{- $object := tpl (toYaml $template) $root | fromYaml -}}
{{- $original := $object.metadata | default dict -}}
{{- $kind := toString $object.kind -}}
{{- $reference := dict "name" $original.name -}}
{{- $metadata := include "distributed-logger.secretsHook" (list $root -2) | fromYaml -}}
{{- /* A PriorityClass has no namespace, so the name keeps releases apart. */ -}}
{{- $_ := set $metadata "name" (printf "%s.%s-%d" $root.Release.Namespace $metadata.name $index) -}}
{{- $isLocal := eq ($original.namespace | default $root.Release.Namespace | toString) $root.Release.Namespace -}}
{{- $isPullSecret := and (eq $kind "Secret") $isLocal (has $reference ($pod.imagePullSecrets | default list)) -}}
{{- $isPriorityClass := and (eq $kind "PriorityClass") $pod.priorityClassName (deepEqual $original.name $pod.priorityClassName) -}}
{{- if $isPullSecret -}}
{{- $_ := set $pod "imagePullSecrets" (append (without $pod.imagePullSecrets $reference) (pick $metadata "name")) -}}
{{- with include "distributed-logger.knownNamespace" $root }}{{ $_ := set $metadata "namespace" . }}{{ end -}}
{{- else if $isPriorityClass -}}
{{- $_ := set $pod "priorityClassName" $metadata.name -}}
{{- end -}}
{{- if or $isPullSecret $isPriorityClass -}}
{{- /* Other tools may fill in a Secret by its annotations. Those of Helm and Argo CD would change when the copy exists. */ -}}
{{- range $key, $value := $original.annotations -}}
{{- if not (regexMatch `^(helm\.sh|argocd\.argoproj\.io)/` $key) }}{{ $_ := set $metadata.annotations $key $value }}{{ end -}}
{{- end -}}
{{- $_ := merge $metadata.labels ($original.labels | default dict) }}
{{- /* A cluster can have only one default PriorityClass. */}}
{{ set (omit $object "globalDefault") "metadata" $metadata | toYaml }}
---
{{- end -}}
{{- end -}}
{{- end -}}
