# A patch for the StatefulSet in kubernetes/octopii.yaml. Its pods keep their names, variables and
# volumes, but run no node, so that "kubectl exec" can restore or recover their data directories.
# Applying octopii.yaml again reverts it. See "Restore or recover replicas" in docs/operations.md.
spec:
  template:
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: octopii
          command: [sleep]
          args: [infinity]
          startupProbe: null
          livenessProbe: null
          readinessProbe: null
