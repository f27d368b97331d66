{{- if (.Values.networkPolicy).enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ quote .Release.Name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "octopii.selector" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "octopii.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{ port: 7001, protocol: UDP }, { port: 7001, protocol: TCP }]
      from:
        {{- range list "octopii" "octopii-admin" }}
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: {{ . }}
              app.kubernetes.io/instance: {{ quote $.Release.Name }}
        {{- end }}
        {{- range .Values.networkPolicy.clients }}
        - {{ toJson . }}
        {{- end }}
    {{- /* An empty "from" would admit every source, so the rule is omitted instead. */}}
    {{- with .Values.networkPolicy.monitoring }}
    - ports: [{ port: 7700, protocol: TCP }]
      from: {{ toJson . }}
    {{- end }}
    {{- with .Values.application.port }}
    - ports: [{ port: {{ . }}, protocol: TCP }]
    {{- end }}
{{- end }}
