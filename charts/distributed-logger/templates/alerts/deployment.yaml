{{- include "distributed-logger.addDefaults" . -}}
{{- if and .Values.alerts.searches (not .Values.alerts.alertmanagers) }}
{{- fail "alerts.searches needs alerts.alertmanagers: without an Alertmanager, no alert is sent" }}
{{- end }}
{{- if .Values.alerts.alertmanagers }}
{{- include "distributed-logger.validateAlerts" . }}
{{- $secrets := include "distributed-logger.alertsSecrets" . | fromJson }}
# It has no permissions in Kubernetes.
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "distributed-logger.alertsMetadata" . | nindent 2 }}
automountServiceAccountToken: false
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "distributed-logger.alertsMetadata" . | nindent 2 }}
spec:
  # Alertmanager keeps the alerts while the pod is replaced, and the next pod reads them back.
  replicas: 1
  strategy:
    type: Recreate
  selector:
    matchLabels:
      {{- include "distributed-logger.selectorLabels" (list . "alerts") | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "distributed-logger.podLabels" (list . "alerts" .Values.alerts.podLabels) | nindent 8 }}
        {{- include "distributed-logger.clientLabel" . | nindent 8 }}
      {{- with .Values.alerts.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: {{ include "distributed-logger.fullname" . }}-alerts
      automountServiceAccountToken: false
      {{- include "distributed-logger.podSettings" (list . "alerts" (pick .Values.logger "nodeSelector" "tolerations" "priorityClassName") .Values.podSecurityContext) | nindent 6 }}
      containers:
        - name: alerts
          image: {{ include "distributed-logger.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            - dist/cli/main.js
            - trouble
            {{- include "distributed-logger.alertsArguments" . | splitList "\n" | toYaml | nindent 12 }}
          ports:
            - name: http
              containerPort: 8081
          livenessProbe:
            httpGet:
              path: /livez
              port: http
            periodSeconds: 10
            timeoutSeconds: 3
            failureThreshold: 6
          readinessProbe:
            httpGet:
              path: /readyz
              port: http
            periodSeconds: 10
            timeoutSeconds: 3
          resources:
            {{- toYaml .Values.alerts.resources | nindent 12 }}
          securityContext:
            {{- toYaml (.Values.containerSecurityContext | default dict) | nindent 12 }}
          {{- with $secrets }}
          volumeMounts:
            {{- range $volume, $_ := . }}
            {{- include "distributed-logger.secretMount" $volume | nindent 12 }}
            {{- end }}
          {{- end }}
      {{- with $secrets }}
      volumes:
        {{- range $volume, $secret := . }}
        {{- include "distributed-logger.secretVolume" (list $volume $secret.name $secret.keys) | nindent 8 }}
        {{- end }}
      {{- end }}
{{- end }}
