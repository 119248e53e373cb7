{{- include "distributed-logger.addDefaults" . -}}
{{- if .Values.logger.enabled -}}
{{- include "distributed-logger.validate" . }}
{{- include "distributed-logger.checkRunning" . }}
{{- $pod := include "distributed-logger.loggerPod" . }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "distributed-logger.fullname" . }}
  {{- include "distributed-logger.namespace" $ }}
  labels:
    {{- include "distributed-logger.labels" (list . "logger") | nindent 4 }}
  annotations:
    {{- include "distributed-logger.checkRollout" (list . "" $pod) | nindent 4 }}
spec:
  {{- with include "distributed-logger.replicas" . }}
  replicas: {{ . }}
  {{- end }}
  serviceName: {{ include "distributed-logger.fullname" . }}-headless
  # In parallel, because a majority must run before any logger is ready.
  podManagementPolicy: Parallel
  minReadySeconds: {{ .Values.logger.minReadySeconds }}
  updateStrategy:
    type: {{ .Values.rollout.strategy }}
  selector:
    matchLabels:
      {{- include "distributed-logger.selectorLabels" (list . "logger") | nindent 6 }}
  template:
    {{- $pod }}
  volumeClaimTemplates:
    - {{- include "distributed-logger.volumeClaimTemplate" (list "data" .Values.logger.persistence) | nindent 6 }}
{{- end }}

{{- define "distributed-logger.loggerPod" }}
{{- $secrets := include "distributed-logger.loggerSecrets" . | fromYamlArray }}
    metadata:
      # Without the label distributed-logger/role, which the loggers set themselves.
      labels:
        {{- include "distributed-logger.podLabels" (list . "logger" .Values.logger.podLabels) | nindent 8 }}
        # For the Services of the next version of the chart, which can select by it only once every pod has it.
        distributed-logger/statefulset: {{ include "distributed-logger.fullname" . }}
      annotations:
        kubectl.kubernetes.io/default-container: logger
        checksum/config: {{ include "distributed-logger.loggerConfig" . | sha256sum }}
        {{- if .Values.api.kubernetesAccess }}
        distributed-logger/login-account: {{ include "distributed-logger.fullname" . }}-admin
        {{- else if .generatesTokens }}
        distributed-logger/token-secret: {{ include "distributed-logger.generatedName" (list . "admin-token") }}
        {{- end }}
        {{- with .Values.logger.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      serviceAccountName: {{ include "distributed-logger.loggerServiceAccountName" . }}
      automountServiceAccountToken: true
      terminationGracePeriodSeconds: {{ .Values.logger.terminationGracePeriodSeconds }}
      {{- include "distributed-logger.podSettings" (list . "logger" .Values.logger .Values.podSecurityContext) | nindent 6 }}
      {{- with .Values.logger.extraInitContainers }}
      initContainers:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: logger
          image: {{ include "distributed-logger.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [dist/logger/main.js]
          envFrom:
            - configMapRef:
                name: {{ include "distributed-logger.fullname" . }}
            {{- with .Values.bucket.secretName }}
            - secretRef:
                name: {{ . }}
            {{- end }}
          env:
            {{- include "distributed-logger.env" (list (include "distributed-logger.loggerEnv" .) .Values.logger.extraEnv) | nindent 12 }}
          ports:
            - name: http
              containerPort: 8080
            - name: peer
              containerPort: 9090
            - name: beat
              containerPort: 9091
            {{- if .Values.kafka.enabled }}
            - name: kafka
              containerPort: 9092
            {{- if .Values.kafka.outside.type }}
            - name: kafka-outside
              containerPort: 9094
            {{- end }}
            {{- end }}
          # After a crash, a logger reads much of its log. Until it has started, the liveness probe must not kill it.
          startupProbe:
            httpGet:
              path: /livez
              port: http
              {{- if .Values.api.tls.secretName }}
              scheme: HTTPS
              {{- end }}
            periodSeconds: 1
            timeoutSeconds: 2
            failureThreshold: 600
          livenessProbe:
            httpGet:
              path: /livez
              port: http
              {{- if .Values.api.tls.secretName }}
              scheme: HTTPS
              {{- end }}
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 6
          readinessProbe:
            httpGet:
              path: /readyz
              port: http
              {{- if .Values.api.tls.secretName }}
              scheme: HTTPS
              {{- end }}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          resources:
            {{- /* A user may have set only the limit, below the request of a values file. Kubernetes would reject that pod. */}}
            {{- $resources := deepCopy (.Values.logger.resources | default dict) }}
            {{- $request := ($resources.requests).memory }}
            {{- $limit := ($resources.limits).memory }}
            {{- if and $request $limit (gt (include "distributed-logger.bytes" $request | float64) (include "distributed-logger.bytes" $limit | float64)) }}
            {{- $_ := set $resources.requests "memory" $limit }}
            {{- end }}
            {{- toYaml $resources | nindent 12 }}
          securityContext:
            {{- toYaml (.Values.containerSecurityContext | default dict) | nindent 12 }}
          volumeMounts:
            - name: data
              mountPath: /data
            - name: declared-topics
              mountPath: /topics
              readOnly: true
            {{- range $secrets }}
            {{- include "distributed-logger.secretMount" .name | nindent 12 }}
            {{- end }}
            {{- with .Values.logger.volumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
        {{- with .Values.logger.extraContainers }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      volumes:
        - name: declared-topics
          configMap:
            name: {{ include "distributed-logger.fullname" . }}-topics
      {{- with concat $secrets (.Values.logger.volumes | default list) }}
        {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
