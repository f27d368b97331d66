{{- if .Values.monitoring.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ quote .Release.Name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ toJson .Values.monitoring.labels }}
spec:
  selector:
    matchLabels: {{- include "octopii.selector" . | nindent 6 }}
  podMetricsEndpoints:
    - port: {{ if .Values.application.port }}ops{{ else }}http{{ end }}
      path: {{ (include "octopii.http" . | fromYaml).metricsPath | quote }}
      interval: 15s
{{- end }}
{{- if .Values.monitoring.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ quote .Release.Name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ toJson .Values.monitoring.labels }}
spec: {{- .Values.monitoring.rules | nindent 2 }}
{{- end }}
