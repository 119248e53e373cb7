{{/* What the containers for the nodes and for Events have in common. Takes (list $ isOnEachNode). */}}
{{- define "distributed-logger.collectorContainer" -}}
{{- $collector := (first .).Values.collector -}}
image: {{ include "distributed-logger.imageOf" (list (first .) $collector.image "0.165.0") }}
imagePullPolicy: {{ $collector.image.pullPolicy }}
env:
  - name: NODE_NAME
    valueFrom:
      fieldRef:
        fieldPath: spec.nodeName
  - name: POD_NAME
    valueFrom:
      fieldRef:
        fieldPath: metadata.name
  {{- if last . }}
  # The heap is small and each line leaves much garbage, so Go's default of 100 collects too often. 400 saves little more CPU time.
  - name: GOGC
    value: "200"
  {{- end }}
  {{- with (($collector.resources).limits).memory }}
  # Go does not see the container's limit.
  - name: GOMEMLIMIT
    value: {{ mulf (include "distributed-logger.bytes" .) 0.8 | int64 | quote }}
  {{- end }}
ports:
  - name: metrics
    containerPort: 8888
readinessProbe:
  httpGet:
    path: /metrics
    port: metrics
  periodSeconds: 5
  timeoutSeconds: 3
resources:
  {{- toYaml $collector.resources | nindent 2 }}
securityContext:
  {{- toYaml ($collector.containerSecurityContext | default dict) | nindent 2 }}
{{- end -}}
