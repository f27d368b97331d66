{{- include "octopii.validateValues" . }}
{{- include "octopii.validateReplicas" . }}
{{- $http := include "octopii.http" . | fromYaml }}
{{- /* The clients of "octopii node" change nodes by themselves, so it has no traffic to drain. */}}
{{- $drainSeconds := empty .Values.application.port | ternary 0 .Values.application.drainSeconds }}
{{- $liveness := "tcpSocket: { port: http }" }}
{{- with $http.livenessPath }}
  {{- $liveness = printf "httpGet: { path: %q, port: http }" . }}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ quote .Release.Name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "octopii.selector" . | nindent 4 }}
spec:
  serviceName: {{ quote .Release.Name }}
  replicas: {{ .Values.replicas }}
  # The default would wait for the first pod to be ready, which it cannot be without the others.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "octopii.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "octopii.selector" . | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      # A node needs up to closeTimeoutMs (8 s) to transfer leadership. "sleep" ignores SIGTERM.
      # The period includes the preStop hook.
      terminationGracePeriodSeconds: {{ empty .Values.maintenance | ternary (add 30 $drainSeconds) 1 }}
      {{- include "octopii.pod" . | nindent 6 }}
        - name: credentials
          secret:
            secretName: {{ .Values.secretName | default .Values.certificates.secretName | quote }}
            defaultMode: 288 # 0440
      {{- with .Values.affinity }}
      affinity: {{ toJson . }}
      {{- else }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "octopii.selector" . | nindent 20 }}
      {{- end }}
      containers:
        - name: octopii
          {{- include "octopii.container" . | nindent 10 }}
            - { name: data, mountPath: /var/lib/octopii }
            - { name: credentials, mountPath: /etc/octopii, readOnly: true }
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            {{- $defaults := include "octopii.defaultVariables" . | fromYaml }}
            {{- $variables := include "octopii.variables" . | fromYaml }}
            {{- $all := mergeOverwrite $defaults (.Values.env | default dict) $variables }}
            {{- include "octopii.env" $all | trim | nindent 12 }}
          ports:
            - { name: quic, containerPort: 7001, protocol: UDP }
            - { name: tcp, containerPort: 7001, protocol: TCP }
            - { name: http, containerPort: {{ $http.port }}, protocol: TCP }
          {{- if .Values.application.port }}
            - { name: ops, containerPort: 7700, protocol: TCP }
          {{- end }}
          resources: {{ toJson .Values.resources }}
          {{- if .Values.maintenance }}
          command: [sleep, infinity]
          {{- else }}
          {{- with $drainSeconds }}
          # Proxies learn of a pod's deletion only after it has begun, and SIGTERM closes the port.
          # This hook delays the signal, so that the pod serves the requests that they still send.
          lifecycle: { preStop: { exec: { command: [sleep, {{ quote . }}] } } }
          {{- end }}
          # Allows ten minutes for loading a large snapshot and replaying the log.
          startupProbe:
            {{ $liveness }}
            periodSeconds: 2
            failureThreshold: 300
          # Allows two minutes without a response. A migration blocks the event loop, and a restart
          # would only make the next leader repeat it. With the default requestTimeoutMs, a node can
          # spend 30 s on the trial and 60 s on the real run, and must then apply the result.
          livenessProbe:
            {{ $liveness }}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 13
          # Fails during a migration, which only keeps requests away from the blocked pod.
          readinessProbe:
            httpGet: { path: {{ quote $http.readinessPath }}, port: http }
            periodSeconds: 2
            timeoutSeconds: 2
          {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
        # A rollback or an applied manifest can lower "replicas" without the chart's checks. That
        # would stop voters that are still members, and could lose the quorum. Claim templates are
        # immutable, so this annotation makes the API server refuse the whole change. For the steps
        # to take, see docs/operate/members.md#change-the-number-of-replicas.
        annotations:
          octopii/replicas: {{ quote .Values.replicas }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: { storage: {{ quote .Values.storage.size }} }
