apiVersion: v1
kind: Service
metadata:
  name: {{ quote .Release.Name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "octopii.selector" . | nindent 4 }}
spec:
  clusterIP: None
  # A node is ready only once there is a leader, and electing one requires these DNS records.
  publishNotReadyAddresses: true
  selector: {{- include "octopii.selector" . | nindent 4 }}
  ports:
    - { name: quic, port: 7001, protocol: UDP }
    - { name: tcp, port: 7001, protocol: TCP }
    - { name: http, port: {{ (include "octopii.http" . | fromYaml).port }}, protocol: TCP }
{{- if .Values.application.port }}
    - { name: ops, port: 7700, protocol: TCP }
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-app
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "octopii.selector" . | nindent 4 }}
spec:
  selector: {{- include "octopii.selector" . | nindent 4 }}
  ports:
    - { name: http, port: 80, targetPort: http, protocol: TCP }
{{- end }}
