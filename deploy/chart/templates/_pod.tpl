{{- define "octopii.selector" -}}
app.kubernetes.io/name: octopii
app.kubernetes.io/instance: {{ quote .Release.Name }}
{{- end }}

{{/* The DNS name of the headless service. */}}
{{- define "octopii.domain" -}}
{{ .Release.Name }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The port of the probes, and the paths of the probes and the metrics, as a map. */}}
{{- define "octopii.http" -}}
{{- if .Values.application.port -}}
{{ toYaml .Values.application }}
{{- else -}}
{ port: 7700, readinessPath: /readyz, metricsPath: /metrics, livenessPath: /livez }
{{- end }}
{{- end }}

{{/* The fields of the nodes' and the administrator's pods. The caller appends to "volumes". */}}
{{- define "octopii.pod" -}}
# A service named octopii-* would add OCTOPII_* variables that are not options.
enableServiceLinks: false
automountServiceAccountToken: false
{{- range $field, $value := pick .Values "serviceAccountName" "nodeSelector" "tolerations" }}
{{- if $value }}
{{ $field }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- with .Values.imagePullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
securityContext:
  runAsNonRoot: true
  {{- /* "helm upgrade --reuse-values" ignores values.yaml, so the default is repeated here. */}}
  {{- $id := .Values.userId | default 1000 }}
  {{- if not (kindIs "string" $id) }}
  runAsUser: {{ int64 $id }}
  runAsGroup: {{ int64 $id }}
  fsGroup: {{ int64 $id }}
  {{- end }}
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
volumes:
  # The commands that read a backup or the history of a table replay it in /tmp.
  - { name: tmp, emptyDir: {} }
  {{- with .Values.backup.claimName }}
  - { name: backups, persistentVolumeClaim: { claimName: {{ quote . }} } }
  {{- end }}
  {{- range .Values.volumes }}
  - {{ toJson . }}
  {{- end }}
{{- end }}

{{/* The fields of both pods' containers. The caller appends to "volumeMounts". */}}
{{- define "octopii.container" -}}
image: {{ quote .Values.image }}
{{- with .Values.envFrom }}
envFrom: {{ toJson . }}
{{- end }}
securityContext:
  readOnlyRootFilesystem: true
  allowPrivilegeEscalation: false
  capabilities: { drop: [ALL] }
volumeMounts:
  - { name: tmp, mountPath: /tmp }
  {{- if .Values.backup.claimName }}
  - { name: backups, mountPath: /mnt/backups }
  {{- end }}
  {{- range .Values.volumeMounts }}
  - {{ toJson . }}
  {{- end }}
{{- end }}

{{/* The variables of a node that follow from the values, as a map. */}}
{{- define "octopii.variables" -}}
{{- $domain := include "octopii.domain" . -}}
OCTOPII_CLUSTER: {{ .Values.cluster | default .Release.Name | quote }}
OCTOPII_DISCOVERY_NAME: {{ $domain }}:7001
OCTOPII_DISCOVERY_SIZE: {{ .Values.replicas }}
{{- if not .Values.bootstrap }}
OCTOPII_BOOTSTRAP: false
{{- end }}
# [::] accepts IPv4 and IPv6, and also works on a machine without IPv6.
OCTOPII_LISTEN_ADDRESS: "[::]:7001"
# A subdirectory, because the root of a volume may contain lost+found.
OCTOPII_DIRECTORY: /var/lib/octopii/data
{{- if .Values.secretName }}
OCTOPII_SECRET_FILE: /etc/octopii/secret
{{- else }}
OCTOPII_CERTIFICATES: /etc/octopii
{{- end }}
{{- if or .Values.backup.destination .Values.backup.claimName }}
OCTOPII_BACKUP: {{ .Values.backup.destination | default "/mnt/backups" | quote }}
{{- end }}
{{- with .Values.backup.publicKey }}
OCTOPII_BACKUP_PUBLIC_KEY: {{ quote . }}
{{- end }}
{{- with .Values.application.port }}
PORT: {{ . }}
{{- end }}
OCTOPII_HTTP: "[::]:7700"
{{- end }}

{{/* The variables of a node that the value "env" may override, as a map. */}}
{{- define "octopii.defaultVariables" -}}
{{- $service := printf "%s.%s.svc" .Release.Name .Release.Namespace -}}
OCTOPII_LOG_JSON: true
# The names of the service and of this pod. Port 7700 rejects other DNS names.
OCTOPII_HTTP_HOSTS: >-
  {{ .Release.Name }}, {{ $service }}, {{ include "octopii.domain" . }},
  $(POD_NAME).{{ .Release.Name }}, $(POD_NAME).{{ $service }},
  $(POD_NAME).{{ include "octopii.domain" . }}
{{- end }}

{{/* Turns a map into items of "env". Without toJson, 1000000000 would become 1e+09. */}}
{{- define "octopii.env" -}}
{{- range $name, $value := . }}
- name: {{ quote $name }}
  value: {{ kindIs "string" $value | ternary $value (toJson $value) | quote }}
{{- end }}
{{- end }}
