{{- include "distributed-logger.addDefaults" . -}}
{{- if .Values.export.url }}
{{- /* Without the log's folder and the backup, which bucket.restoreFrom may name. */}}
{{- $source := include "distributed-logger.bucketUrl" . | default (regexReplaceAll "/log-[0-9]{8}-[0-9a-f]{12}.*" .Values.bucket.restoreFrom "") }}
{{- if not (hasPrefix "s3://" $source) }}{{ fail "export.url needs bucket.url" }}{{ end }}
{{- $retentionMs := include "distributed-logger.number" (list . "export.retentionMs") | int64 }}
{{- if and $retentionMs (lt $retentionMs 86400000) }}{{ fail "export.retentionMs must be 0 or at least 1d" }}{{ end }}
{{- /* The loggers' way to the bucket, such as a proxy. */}}
{{- $env := list }}
{{- with .Values.bucket.endpoint }}{{ $env = append $env (dict "name" "AWS_ENDPOINT_URL_S3" "value" .) }}{{ end }}
{{- with .Values.bucket.region }}{{ $env = append $env (dict "name" "AWS_REGION" "value" .) }}{{ end }}
{{- range .Values.logger.extraEnv }}{{ if not (hasPrefix "DLOG_" .name) }}{{ $env = append $env . }}{{ end }}{{ end }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ include "distributed-logger.fullname" . }}-export
  {{- include "distributed-logger.namespace" $ }}
  labels:
    {{- include "distributed-logger.labels" (list . "export") | nindent 4 }}
spec:
  schedule: {{ .Values.export.schedule | quote }}
  concurrencyPolicy: Forbid
  successfulJobsHistoryLimit: 1
  failedJobsHistoryLimit: 3
  jobTemplate:
    metadata:
      labels:
        {{- include "distributed-logger.selectorLabels" (list . "export") | nindent 8 }}
    spec:
      completionMode: Indexed
      completions: {{ .Values.export.workers }}
      parallelism: {{ .Values.export.workers }}
      # No retry: it would hide a loss of records, which is reported once. The next run continues.
      {{- if semverCompare ">=1.29.0-0" .Capabilities.KubeVersion.Version }}
      backoffLimitPerIndex: 0
      {{- else }}
      backoffLimit: 0
      {{- end }}
      # A Job whose pods never start would block all later ones.
      activeDeadlineSeconds: 21600
      template:
        metadata:
          labels:
            {{- include "distributed-logger.podLabels" (list . "export" dict) | nindent 12 }}
          {{- with .Values.export.podAnnotations }}
          annotations:
            {{- toYaml . | nindent 12 }}
          {{- end }}
        spec:
          restartPolicy: Never
          # For its role in the cloud. Without a token it has no rights in Kubernetes.
          serviceAccountName: {{ include "distributed-logger.loggerServiceAccountName" . }}
          automountServiceAccountToken: false
          {{- include "distributed-logger.podSettings" (list . "export" (pick .Values.logger "nodeSelector" "tolerations") .Values.podSecurityContext) | nindent 10 }}
          containers:
            - name: export
              image: {{ include "distributed-logger.image" . }}
              imagePullPolicy: {{ .Values.image.pullPolicy }}
              args:
                - dist/cli/main.js
                - bucket
                - export
                - {{ $source }}
                - --cluster={{ include "distributed-logger.cluster" . }}
                - --format=parquet
                - --to={{ .Values.export.url }}
                - --worker=$(JOB_COMPLETION_INDEX)/{{ .Values.export.workers }}
                {{- with $retentionMs }}
                - --retention={{ div . 60000 }}m
                - --yes
                {{- end }}
                {{- range .Values.export.topics }}
                - --topic={{ . }}
                {{- end }}
              {{- with .Values.bucket.secretName }}
              envFrom:
                - secretRef:
                    name: {{ . }}
              {{- end }}
              env:
                {{- include "distributed-logger.env" (list "[]" $env) | nindent 16 }}
              terminationMessagePolicy: FallbackToLogsOnError
              resources:
                {{- toYaml .Values.export.resources | nindent 16 }}
              securityContext:
                {{- toYaml (.Values.containerSecurityContext | default dict) | nindent 16 }}
{{- end }}
