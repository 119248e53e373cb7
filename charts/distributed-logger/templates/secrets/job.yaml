{{- include "distributed-logger.addDefaults" . -}}
{{- if .Values.secrets.generate }}
{{- $plan := dict "secrets" .generatedSecrets }}
{{- if .generatesTokens }}
{{- $_ := set $plan "directory" (dict "namespace" "$(POD_NAMESPACE)" "name" (include "distributed-logger.generatedName" (list . "api-tokens"))) }}
{{- end }}
{{- /* Argo CD cannot run the checks of _running.tpl, so the Job repeats checkAtOnce and checkStoredSecrets. */}}
{{- $marks := list }}
{{- range include "distributed-logger.atOnce" . | fromJsonArray }}
{{- $selector := include "distributed-logger.podSelector" $ | replace "component=logger" (print "component=" .role) }}
{{- if .isWanted }}{{ $marks = append $marks (dict "selector" $selector "mark" .mark) }}{{ end }}
{{- end }}
{{- $closing := dict "marks" $marks "advice" (include "distributed-logger.closingAdvice" (list . "$(POD_NAMESPACE)")) }}
{{- $pod := include "distributed-logger.podSettings" (list . "secrets" (pick .Values.logger "nodeSelector" "tolerations" "priorityClassName") .Values.podSecurityContext) | fromYaml }}
{{- include "distributed-logger.copyExtraObjects" (list . $pod) }}
{{- include "distributed-logger.earlyExtraObjects" (list . $pod) }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "distributed-logger.secretsHook" (list . 0) | nindent 2 }}
  {{- include "distributed-logger.namespace" $ }}
spec:
  activeDeadlineSeconds: 600
  podFailurePolicy:
    rules:
      # The Job has refused the upgrade, and another attempt would do the same.
      - action: FailJob
        onExitCodes: {operator: In, values: [78]}
  # For tools that apply a hook as an ordinary object: a Job cannot be changed.
  ttlSecondsAfterFinished: 600
  template:
    metadata:
      # A mesh's sidecar would keep the Job from ending.
      labels:
        {{- include "distributed-logger.podLabels" (list . "secrets" (dict "sidecar.istio.io/inject" "false")) | nindent 8 }}
      annotations:
        linkerd.io/inject: disabled
    spec:
      restartPolicy: Never
      serviceAccountName: {{ include "distributed-logger.fullname" . }}-secrets
      {{- toYaml $pod | nindent 6 }}
      containers:
        - name: secrets
          image: {{ include "distributed-logger.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [node, dist/secrets/main.js]
          args:
            - {{ toJson $plan | squote }}
            - {{ include "distributed-logger.generatedLabel" . | fromYaml | toJson | squote }}
            - {{ toJson $closing | squote }}
            - {{ include "distributed-logger.storedSecrets" (list . "$(POD_NAMESPACE)") | squote }}
          env:
            {{- include "distributed-logger.podNamespaceEnv" . | nindent 12 }}
          terminationMessagePolicy: FallbackToLogsOnError
          resources:
            {{- toYaml .Values.secrets.resources | nindent 12 }}
          securityContext:
            {{- toYaml (.Values.containerSecurityContext | default dict) | nindent 12 }}
{{- end }}
