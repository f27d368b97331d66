{{- if (.Values.admissionPolicy).enabled }}
{{- /* These resources have no namespace, so their name includes that of the release. */}}
{{- $name := printf "octopii.%s.%s" .Release.Namespace .Release.Name -}}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}
  labels: {{- include "octopii.selector" . | nindent 4 }}
spec:
  matchConstraints:
    namespaceSelector:
      matchLabels: { kubernetes.io/metadata.name: {{ quote .Release.Namespace }} }
    # The steps for scaling create a new StatefulSet, so they need no exception.
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [statefulsets, statefulsets/scale]
        resourceNames: [{{ quote .Release.Name }}]
  validations:
    # A Scale omits "replicas" if it is 0.
    - expression: object.spec.?replicas.orValue(0) == oldObject.spec.?replicas.orValue(0)
      message: >-
        The replicas are Raft voters, so changing their number in place can lose the quorum. Run
        "helm upgrade" with the new number, which prints the steps to take.
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}
  labels: {{- include "octopii.selector" . | nindent 4 }}
spec:
  policyName: {{ $name }}
  validationActions: [Deny]
{{- end }}
