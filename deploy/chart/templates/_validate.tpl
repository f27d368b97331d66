{{/* The checks for which values.schema.json could give no remedy. */}}
{{- define "octopii.validateValues" -}}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,51}$" .Release.Name) }}
  {{- fail (print "The release name " .Release.Name " cannot name a Service and a StatefulSet. "
    "Start it with a letter, and use at most 52 letters, digits and hyphens.") }}
{{- end }}
{{- if not .Values.image }}
  {{- fail "image is not set. Set it, or pass --reuse-values to keep the values of the release." }}
{{- end }}
{{- if eq (empty .Values.secretName) (empty .Values.certificates.secretName) }}
  {{- fail "Set exactly one of secretName and certificates.secretName, to an existing Secret." }}
{{- end }}
{{- with .Values.backup }}
  {{- if and .destination .claimName }}
    {{- fail "backup.destination and backup.claimName are both set. Remove one." }}
  {{- else if and .publicKey (not .destination) (not .claimName) }}
    {{- fail "backup.publicKey has no backup to encrypt. Set backup.destination or claimName." }}
  {{- end }}
{{- end }}
{{- with .Values.networkPolicy }}
  {{- if and .enabled $.Values.monitoring.enabled (not .monitoring) }}
    {{- fail "The NetworkPolicy would block Prometheus. List it in networkPolicy.monitoring." }}
  {{- end }}
{{- end }}
{{- $variables := include "octopii.variables" . | fromYaml }}
{{- $reserved := "^(POD_NAME|OCTOPII_(ID|MEMBERS|JOIN|BOOTSTRAP|DISCOVERY_.*|SECRET.*|CERTIFICATES))$" }}
{{- range $name, $_ := .Values.env }}
  {{- if or (hasKey $variables $name) (regexMatch $reserved $name) }}
    {{- fail (print "env." $name " conflicts with the chart's own variables. Remove it, and see "
      "values.yaml for the value to set.") }}
  {{- end }}
{{- end }}
{{- end }}

{{/*
Compares "replicas" with the StatefulSet and the volumes that exist. "helm template" and
"helm rollback" look nothing up, and rely on the annotation in statefulset.yaml.
*/}}
{{- define "octopii.validateReplicas" -}}
{{- $replicas := int .Values.replicas }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
  {{- $template := .spec.volumeClaimTemplates | default (list dict) | first }}
  {{- $from := dig "metadata" "annotations" "octopii/replicas" $replicas $template | int }}
  {{- if and (ne $from $replicas) (lt (int .spec.replicas) $from) }}
    {{- fail (print "The StatefulSet was scaled down, but its stopped pods may still be voters. "
      "Start them, and repeat the upgrade: kubectl -n " $.Release.Namespace " scale statefulset "
      $.Release.Name " --replicas=" $from) }}
  {{- end }}
  {{- /* "kubectl scale" may have added members. */}}
  {{- if gt (int .spec.replicas) $replicas }}
    {{- $from = max $from .spec.replicas | int }}
  {{- end }}
  {{- if ne $from $replicas }}
    {{- fail (include "octopii.scalingSteps" (dict "root" $ "from" $from "to" $replicas)) }}
  {{- end }}
{{- end }}
{{- $prefix := print "data-" .Release.Name "-" }}
{{- range (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "").items }}
  {{- $name := .metadata.name }}
  {{- $isOurs := regexMatch (print "^" $prefix "[0-9]+$") $name }}
  {{- if and $isOurs (ge (trimPrefix $prefix $name | atoi) $replicas) }}
    {{- fail (print "The volume claim " $name " belongs to a cluster of more than " $replicas
      " replicas. Return to the previous number, and scale down afterwards. If that member has "
      "been removed, delete its claim instead.") }}
  {{- end }}
{{- end }}
{{- end }}

{{/*
A single node accepts other members only after a restart, and a rolling update would wait for the
new pods to be ready before it restarts that node. So its pod is deleted with the StatefulSet.
The pods of a larger cluster restart one at a time, so every voter must be up before it grows.

A removal can fail, and so can a remaining voter. The surplus volumes may then hold the only copies
of a write. So the commands stop at a failure, even when they are pasted, and delete those volumes
only once every voter responds without their pods.
*/}}
{{- define "octopii.scalingSteps" -}}
{{- $name := .root.Release.Name }}
{{- $kubectl := print "kubectl -n " .root.Release.Namespace }}
{{- $hasSecret := not (empty .root.Values.secretName) }}
{{- $admin := $hasSecret | ternary (print $name "-0") (print "deploy/" $name "-admin") }}
{{- $surplus := untilStep (sub .from 1 | int) (sub .to 1 | int) -1 -}}
Cannot change replicas from {{ .from }} to {{ .to }} in one step.
{{- if not $hasSecret }}
Check that each replica has a certificate, and that certificates.adminSecretName is in effect.
{{- end }}
Run these commands, and then repeat the upgrade. If one fails, fix the cause and continue there:
{{ range $surplus }}
  {{ $kubectl }} exec {{ $admin }} -- octopii members remove {{ add1 . }} &&
{{- end }}
{{- if and (not $surplus) (gt .from 1) }}
  {{ $kubectl }} exec {{ $admin }} -- octopii status --timeout 60 &&
{{- end }}
  {{ $kubectl }} delete statefulset {{ $name }} --cascade=
  {{- eq .from 1 | ternary "foreground" "orphan" }}
{{- if $surplus }} &&
  {{ $kubectl }} delete pod {{- range $surplus }} {{ $name }}-{{ . }}{{ end }} &&
  {{ $kubectl }} exec {{ $admin }} -- octopii status --timeout 60 &&
  {{ $kubectl }} delete pvc {{- range $surplus }} data-{{ $name }}-{{ . }}{{ end }}
{{- end }}
{{- end }}
