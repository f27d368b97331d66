{{- if .Values.certificates.adminSecretName }}
{{- $addresses := list }}
{{- range until (int .Values.replicas) }}
  {{- $address := printf "%s-%d.%s:7001" $.Release.Name . (include "octopii.domain" $) }}
  {{- $addresses = append $addresses $address }}
{{- end }}
{{- /* These labels differ from the nodes', so that the headless service omits this pod. */}}
{{- $labels := dict "app.kubernetes.io/name" "octopii-admin"
  "app.kubernetes.io/instance" .Release.Name -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-admin
  namespace: {{ quote .Release.Namespace }}
  labels: {{ toJson $labels }}
data:
  client.json: |
    {
      "cluster": {{ .Values.cluster | default .Release.Name | toJson }},
      "addresses": {{ toJson $addresses }},
      "certificate": "admin.pem",
      "privateKey": "admin.key",
      "authorities": "authority.pem"
    }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}-admin
  namespace: {{ quote .Release.Namespace }}
  labels: {{ toJson $labels }}
spec:
  selector:
    matchLabels: {{ toJson $labels }}
  template:
    metadata:
      labels: {{ toJson $labels }}
    spec:
      terminationGracePeriodSeconds: 1
      {{- include "octopii.pod" . | nindent 6 }}
        - name: client
          projected:
            defaultMode: 288 # 0440
            sources:
              - secret: { name: {{ quote .Values.certificates.adminSecretName }} }
              - configMap: { name: {{ .Release.Name }}-admin }
      containers:
        - name: admin
          command: [sleep, infinity]
          # This pod has no data volume, and commands write files to the working directory.
          workingDir: /tmp
          {{- include "octopii.container" . | nindent 10 }}
            - { name: client, mountPath: /etc/octopii, readOnly: true }
          env:
            - { name: OCTOPII_CLIENT_CONFIG, value: /etc/octopii/client.json }
            {{- include "octopii.env" .Values.env | trim | nindent 12 }}
{{- end }}
