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
{{- /* A PriorityClass has no namespace, so the name keeps releases apart. It must not begin with system-, which Kubernetes reserves. */ -}}
{{- $_ := set $metadata "name" (printf "copy.%s.%s-%d" $root.Release.Namespace $metadata.name $index) -}}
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

{{/*
An operator can create a pull Secret from an object of extraObjects, such as an ExternalSecret. That object cannot be renamed, so while a
pull Secret is missing, it is created once as a hook, which Helm deletes before it creates the original. Without `lookup`, as in Argo CD,
the hook would replace the original at every sync. Takes (list $ <the pod's settings, after copyExtraObjects>).
*/}}
{{- define "distributed-logger.earlyExtraObjects" -}}
{{- $root := first . -}}
{{- $namespace := $root.Release.Namespace -}}
{{- $isMissing := false -}}
{{- if and $root.Values.extraObjects (lookup "apps/v1" "StatefulSet" $namespace "") -}}
{{- range (last .).imagePullSecrets -}}
{{- if and (has . $root.Values.imagePullSecrets) (not (lookup "v1" "Secret" $namespace .name)) }}{{ $isMissing = true }}{{ end -}}
{{- end -}}
{{- end -}}
{{- range ternary $root.Values.extraObjects list $isMissing -}}
{{- $object := tpl (toYaml .) $root | fromYaml -}}
{{- $kind := toString $object.kind -}}
{{- if and (contains "Secret" $kind) (ne $kind "Secret") -}}
{{- $metadata := $object.metadata -}}
{{- if not (lookup $object.apiVersion $kind ($metadata.namespace | default $namespace) $metadata.name) -}}
{{- $hook := (include "distributed-logger.secretsHook" (list $root -2) | fromYaml).annotations -}}
{{- /* At a rollback, the original exists. */ -}}
{{- $_ := set $hook "helm.sh/hook" "pre-install,pre-upgrade" -}}
{{- $_ := set $metadata "annotations" (merge $hook ($metadata.annotations | default dict)) }}
{{ toYaml $object }}
---
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
