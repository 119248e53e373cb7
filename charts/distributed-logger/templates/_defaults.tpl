{{/*
`helm upgrade --reuse-values` renders this chart with the defaults of the chart that was installed first, which lack the values that were
added since. This gives those values their defaults. Other missing values stay missing: the user has unset them with null. Every
template begins with it, because Helm promises no order among them. It also fills in the names of generated Secrets, and the
topic of a remote cluster.
*/}}
{{- define "distributed-logger.addDefaults" -}}
{{- if not .defaultsAdded -}}
{{- $_ := set . "defaultsAdded" true -}}
{{- $revision := .Values.valuesRevision | default (include "distributed-logger.earlyRevision" .Values) | int -}}
{{- range $index, $added := .Files.Get "files/value-history.yaml" | fromYamlArray -}}
{{- if ge $index $revision }}{{ include "distributed-logger.addMissing" (list $.Values $added) }}{{ end -}}
{{- end -}}
{{- if not .Values.logger.enabled }}{{ include "distributed-logger.planSender" . }}{{ end -}}
{{- if .Values.secrets.generate }}{{ include "distributed-logger.planSecrets" . }}{{ end -}}
{{- end -}}
{{- end -}}

{{/* The first three revisions have no number, so their values tell them apart. */}}
{{- define "distributed-logger.earlyRevision" -}}
{{- if and (.leaderService).port (.ingress).pathType ((.monitoring).consulTokenSecret).key -}}3
{{- else if and (((.api).tokens).clientSecret).key ((.consul).acl).resources -}}2
{{- else -}}1
{{- end -}}
{{- end -}}

{{/* Takes (list <values> <defaults>). Not `merge`, which would replace false, 0 and "". */}}
{{- define "distributed-logger.addMissing" -}}
{{- $values := index . 0 -}}
{{- range $name, $default := index . 1 -}}
{{- if not (hasKey $values $name) -}}
{{- $_ := set $values $name $default -}}
{{- else if and (kindIs "map" $default) (kindIs "map" (get $values $name)) -}}
{{- include "distributed-logger.addMissing" (list (get $values $name) $default) -}}
{{- end -}}
{{- end -}}
{{- end -}}
