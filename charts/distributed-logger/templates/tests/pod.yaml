{{- include "distributed-logger.addDefaults" . -}}
{{- if include "distributed-logger.testEnabled" . }}
# The test runs with the Node of the loggers' image.
{{- $secrets := include "distributed-logger.clientSecrets" . | trim }}
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "distributed-logger.fullname" . }}-test
  {{- include "distributed-logger.namespace" $ }}
  labels:
    {{- include "distributed-logger.podLabels" (list . "test" (include "distributed-logger.labels" (list . "test") | fromYaml)) | nindent 4 }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation{{ if include "distributed-logger.deletesTest" . }},hook-succeeded,hook-failed{{ end }}
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  {{- include "distributed-logger.podSettings" (list . "test" dict .Values.podSecurityContext) | nindent 2 }}
  containers:
    - name: test
      image: {{ include "distributed-logger.image" . }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      args: [/test/append-and-read.mjs]
      env:
        - name: LEADER_URL
          value: {{ include "distributed-logger.leaderUrl" . }}
        - name: LOGGERS_URL
          value: {{ include "distributed-logger.loggersUrl" . }}
        {{- with .Values.api.tls.secretName }}
        - name: NODE_EXTRA_CA_CERTS
          value: /secrets/api-ca/ca.crt
        {{- end }}
        {{- with .Values.api.tokens.clientSecret }}
        {{- if .name }}
        - name: TOKEN_FILE
          value: /secrets/token/{{ .key }}
        {{- end }}
        {{- end }}
      resources:
        {{- toYaml .Values.producer.resources | nindent 8 }}
      securityContext:
        {{- toYaml (.Values.containerSecurityContext | default dict) | nindent 8 }}
      volumeMounts:
        - name: test
          mountPath: /test
          readOnly: true
        {{- range fromYamlArray $secrets }}
        {{- include "distributed-logger.secretMount" .name | nindent 8 }}
        {{- end }}
  volumes:
    {{- with $secrets }}
    {{- . | nindent 4 }}
    {{- end }}
    - name: test
      configMap:
        name: {{ include "distributed-logger.fullname" . }}-test
{{- end }}
