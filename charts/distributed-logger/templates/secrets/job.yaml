{{- include "distributed-logger.addDefaults" . -}}
{{- if .Values.secrets.generate }}
{{- $directory := dict "namespace" .Release.Namespace "name" (include "distributed-logger.generatedName" (list . "api-tokens")) }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "distributed-logger.secretsHook" (list . 0) | nindent 2 }}
  {{- include "distributed-logger.namespace" $ }}
spec:
  activeDeadlineSeconds: 600
  # For tools that apply a hook as an ordinary object: a Job cannot be changed.
  ttlSecondsAfterFinished: 600
  template:
    metadata:
      labels:
        {{- include "distributed-logger.selectorLabels" (list . "secrets") | nindent 8 }}
        # A mesh's sidecar would keep the Job from ending.
        sidecar.istio.io/inject: "false"
      annotations:
        linkerd.io/inject: disabled
    spec:
      restartPolicy: Never
      serviceAccountName: {{ include "distributed-logger.fullname" . }}-secrets
      {{- include "distributed-logger.podSettings" (list . "secrets" (pick .Values.logger "nodeSelector" "tolerations" "priorityClassName") .Values.podSecurityContext) | nindent 6 }}
      containers:
        - name: secrets
          image: {{ include "distributed-logger.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [node, dist/secrets/main.js]
          args:
            - {{ dict "secrets" .generatedSecrets "directory" $directory | toJson | squote }}
            - {{ include "distributed-logger.generatedLabel" . | fromYaml | toJson | squote }}
          resources:
            {{- toYaml .Values.producer.resources | nindent 12 }}
          securityContext:
            {{- toYaml (.Values.containerSecurityContext | default dict) | nindent 12 }}
{{- end }}
