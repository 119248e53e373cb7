{{/* Not empty if the release runs the built-in collector (src/collector), and not the OpenTelemetry Collector (templates/opentelemetry). */}}
{{- define "distributed-logger.isBuiltin" -}}
{{- if and .Values.collector.builtin (not (include "distributed-logger.reasonsForOpenTelemetry" . | fromJsonArray)) }}true{{ end -}}
{{- end -}}

{{/* Not empty if image.tag names a version before 0.11.0. */}}
{{- define "distributed-logger.isImageBefore011" -}}
{{- if regexMatch `^v?0\.([0-9]|10)([.@-]|$)` (toString .Values.image.tag) }}true{{ end -}}
{{- end -}}

{{/*
Not empty if the built-in collector might reject a regular expression that Helm accepts. Go accepts more than re2js: a repeated
group name, and aliases of Unicode classes. Both have the short categories, such as \p{Lu}.
*/}}
{{- define "distributed-logger.mayNeedGoRegexp" -}}
{{- $names := regexFindAll `<\w+>` (regexFindAll `\(\?P?<\w+>` . -1 | join "") -1 -}}
{{- $rest := regexReplaceAll `\\\\|\\[pP]([CLMNPSZ]|\{\^?(C[cfos]?|[LMNPSZ][a-z]?)\})` . "" -}}
{{- if or (ne (len $names) (len (uniq $names))) (regexMatch `\\[pP]` $rest) }}true{{ end -}}
{{- end -}}

{{/*
Why the built-in collector might not work with these values, as a JSON list. A values file turns collector.builtin on, so an upgrade
would otherwise break an install that the user has adapted to the OpenTelemetry Collector.
*/}}
{{- define "distributed-logger.reasonsForOpenTelemetry" -}}
{{- $values := .Values -}}
{{- $collector := $values.collector -}}
{{- $reasons := list -}}
{{- if $collector.extraConfig -}}
{{- $reasons = append $reasons "collector.extraConfig is set, and only the OpenTelemetry Collector reads it" -}}
{{- end -}}
{{- if ne (toString $collector.builtin) "always" -}}
{{- $image := list $collector.image.repository ($collector.image.tag | default "0.165.0") $collector.image.pullPolicy -}}
{{- if not (deepEqual $image (list "otel/opentelemetry-collector-k8s" "0.165.0" "IfNotPresent")) -}}
{{- $reasons = append $reasons "collector.image is changed" -}}
{{- end -}}
{{- if include "distributed-logger.isImageBefore011" . -}}
{{- $reasons = append $reasons (printf "image.tag is %s, and the built-in collector needs 0.11.0 or later" $values.image.tag) -}}
{{- end -}}
{{- range ($collector.mask).expressions -}}
{{- if include "distributed-logger.mayNeedGoRegexp" . -}}
{{- $reasons = append $reasons (printf "collector.mask.expressions has %s, and the built-in collector rejects repeated group names and some names of Unicode classes" .) -}}
{{- end -}}
{{- end -}}
{{- $memory := (($collector.resources).limits).memory | default 0 -}}
{{- $memoryBytes := include "distributed-logger.bytes" $memory | float64 -}}
{{- if and $memoryBytes (lt $memoryBytes (mulf 256 1048576)) -}}
{{- $reasons = append $reasons (printf "collector.resources.limits.memory is %v, and the built-in collector needs 256Mi" $memory) -}}
{{- end -}}
{{- $contexts := list $collector.podSecurityContext $collector.containerSecurityContext | toJson -}}
{{- if not (regexMatch `"runAsUser":[0-9]` $contexts) -}}
{{- $reasons = append $reasons "collector.podSecurityContext has no runAsUser, and the two images have different users" -}}
{{- end -}}
{{- if or (contains `"Localhost"` $contexts) (regexMatch `apparmor[^"]*":"localhost/` (toJson $collector.podAnnotations)) -}}
{{- $reasons = append $reasons "the collector has a custom seccomp or AppArmor profile, which may not allow Node.js" -}}
{{- end -}}
{{- /* In a remote cluster, the relay already runs from our image on every node. */ -}}
{{- if $values.logger.enabled -}}
{{- $reasons = concat $reasons (include "distributed-logger.imageMayBeMissing" . | fromJsonArray) -}}
{{- end -}}
{{- end -}}
{{- toJson $reasons -}}
{{- end -}}

{{/* Why our image might not run on every node that has a collector, as a JSON list. */}}
{{- define "distributed-logger.imageMayBeMissing" -}}
{{- $values := .Values -}}
{{- $reasons := list -}}
{{- $label := "kubernetes.io/arch" -}}
{{- $architecture := get ($values.logger.nodeSelector | default dict) $label -}}
{{- $isSame := and $architecture (eq $architecture (get ($values.collector.nodeSelector | default dict) $label)) -}}
{{- if and (pick $values.logger "nodeSelector" "affinity" "tolerations" | toJson | contains $label) (not $isSame) -}}
{{- $reasons = append $reasons "the loggers are placed by CPU architecture, so their image may not run on every node" -}}
{{- end -}}
{{- if eq $values.image.pullPolicy "Never" -}}
{{- $reasons = append $reasons "image.pullPolicy is Never, so the loggers' image may be missing on some nodes" -}}
{{- end -}}
{{- /* The Events pod already pulls our image in that namespace. */ -}}
{{- if and $values.imagePullSecrets (not $values.collector.events) (ne (include "distributed-logger.collectorNamespace" .) .Release.Namespace) -}}
{{- $reasons = append $reasons "the Secrets of imagePullSecrets may be missing in collector.namespace" -}}
{{- end -}}
{{- toJson $reasons -}}
{{- end -}}

{{/* Rejects values that the chosen collector would ignore. */}}
{{- define "distributed-logger.checkCollectorChoice" -}}
{{- $collector := .Values.collector -}}
{{- if and (eq (toString $collector.builtin) "always") $collector.extraConfig -}}
{{- fail "collector.builtin=always contradicts collector.extraConfig, which only the OpenTelemetry Collector reads" -}}
{{- end -}}
{{- if and $collector.proxy (not $collector.endpoint) -}}
{{- fail "collector.proxy needs collector.endpoint: only a remote cluster sends through a proxy" -}}
{{- end -}}
{{- range $name := list "proxy" "excludeContainers" "excludeLines" -}}
{{- if and (get $collector $name) (not (include "distributed-logger.isBuiltin" $)) -}}
{{- $reasons := include "distributed-logger.reasonsForOpenTelemetry" $ | fromJsonArray -}}
{{- if not $collector.builtin }}{{ $reasons = prepend $reasons "collector.builtin is false" }}{{ end -}}
{{- fail (printf "collector.%s needs the built-in collector, but this release runs the OpenTelemetry Collector: %s" $name (join "; " $reasons)) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- define "distributed-logger.collectorChoiceNotes" -}}
{{- $collector := .Values.collector -}}
{{- if and $collector.enabled $collector.builtin (not (include "distributed-logger.isBuiltin" .)) }}

This release runs the OpenTelemetry Collector instead of the built-in collector, because:
{{- range include "distributed-logger.reasonsForOpenTelemetry" . | fromJsonArray }}
- {{ . }}.
{{- end }}
{{- if not $collector.extraConfig }}
If the built-in collector can run on all nodes anyway, set collector.builtin=always.
{{- end }}
{{- end -}}
{{- end -}}
