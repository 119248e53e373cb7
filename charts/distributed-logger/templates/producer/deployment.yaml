{{- include "distributed-logger.addDefaults" . -}}
{{- if .Values.producer.enabled }}
{{- $secrets := include "distributed-logger.clientSecrets" . | trim }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "distributed-logger.fullname" . }}-producer
  {{- include "distributed-logger.namespace" $ }}
  labels:
    {{- include "distributed-logger.labels" (list . "producer") | nindent 4 }}
spec:
  # Never two at a time, even during a rollout: a second producer with the same id would fence the first.
  replicas: 1
  strategy:
    type: Recreate
  selector:
    matchLabels:
      {{- include "distributed-logger.selectorLabels" (list . "producer") | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "distributed-logger.podLabels" (list . "producer" .Values.producer.podLabels) | nindent 8 }}
      {{- with .Values.producer.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: {{ include "distributed-logger.fullname" . }}-producer
      automountServiceAccountToken: false
      {{- include "distributed-logger.podSettings" (list . "producer" .Values.producer .Values.podSecurityContext) | nindent 6 }}
      containers:
        - name: producer
          image: {{ include "distributed-logger.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [dist/producer/main.js]
          env:
            {{- include "distributed-logger.env" (list (include "distributed-logger.producerEnv" .) .Values.producer.extraEnv) | nindent 12 }}
          ports:
            - name: http
              containerPort: 8081
          livenessProbe:
            httpGet:
              path: /livez
              port: http
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 6
          readinessProbe:
            httpGet:
              path: /readyz
              port: http
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          resources:
            {{- toYaml .Values.producer.resources | nindent 12 }}
          securityContext:
            {{- toYaml (.Values.containerSecurityContext | default dict) | nindent 12 }}
          {{- with $secrets }}
          volumeMounts:
            {{- range fromYamlArray . }}
            {{- include "distributed-logger.secretMount" .name | nindent 12 }}
            {{- end }}
          {{- end }}
      {{- with $secrets }}
      volumes:
        {{- . | nindent 8 }}
      {{- end }}
{{- end }}
