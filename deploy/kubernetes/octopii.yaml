# A cluster of three nodes. docs/operations.md shows how to create its secrets and how to scale it.
apiVersion: v1
kind: Service
metadata:
  name: octopii
spec:
  clusterIP: None
  # A node is ready only once there is a leader, and electing one requires these DNS records.
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: octopii }
  ports:
    - { name: quic, port: 7001, protocol: UDP }
    - { name: tcp, port: 7001, protocol: TCP }
    - { name: http, port: 7700, protocol: TCP }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: octopii
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: octopii }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: octopii
spec:
  serviceName: octopii
  replicas: 3
  # The default would wait for the first pod to be ready, which it cannot be without the others.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app.kubernetes.io/name: octopii }
  template:
    metadata:
      labels: { app.kubernetes.io/name: octopii }
    spec:
      # Longer than closeTimeoutMs (8 s), so that the node can transfer leadership.
      terminationGracePeriodSeconds: 30
      # A service named octopii-* would add OCTOPII_* variables that are not options.
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app.kubernetes.io/name: octopii }
      containers:
        - name: octopii
          image: octopii
          # Explicit, so that applying this file reverts maintenance-patch.yaml.
          command: [octopii]
          args: [node, --json]
          env:
            - name: POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - { name: OCTOPII_CLUSTER, value: shop }
            - name: OCTOPII_DISCOVERY_NAME
              value: octopii.$(POD_NAMESPACE).svc.cluster.local:7001
            # Keep this equal to the number of replicas. Changing it restarts the pods one by one.
            # To grow from one replica, raise this and wait for the rollout before you scale.
            - { name: OCTOPII_DISCOVERY_SIZE, value: "3" }
            # [::] accepts IPv4 and IPv6, and also works on a machine without IPv6.
            - { name: OCTOPII_LISTEN_ADDRESS, value: "[::]:7001" }
            - { name: OCTOPII_HTTP, value: "[::]:7700" }
            # The names of the service and of this pod. Port 7700 rejects other DNS names.
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: OCTOPII_HTTP_HOSTS
              value: >-
                octopii, octopii.$(POD_NAMESPACE).svc,
                octopii.$(POD_NAMESPACE).svc.cluster.local, $(POD_NAME).octopii,
                $(POD_NAME).octopii.$(POD_NAMESPACE).svc
            # A subdirectory, because the root of a volume may contain lost+found.
            - { name: OCTOPII_DIRECTORY, value: /var/lib/octopii/data }
            - { name: OCTOPII_CERTIFICATES, value: /etc/octopii/certificates }
          ports:
            - { name: quic, containerPort: 7001, protocol: UDP }
            - { name: tcp, containerPort: 7001, protocol: TCP }
            - { name: http, containerPort: 7700, protocol: TCP }
          # Allows ten minutes for loading a large snapshot and replaying the log.
          startupProbe:
            httpGet: { path: /livez, port: http }
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: { path: /livez, port: http }
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 2
            timeoutSeconds: 2
          resources:
            requests: { cpu: 500m, memory: 1Gi }
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/octopii }
            - { name: certificates, mountPath: /etc/octopii/certificates, readOnly: true }
      volumes:
        # Written by "octopii certs issue --nodes N". Each node selects the key pair of its own ID.
        - name: certificates
          secret: { secretName: octopii-tls, defaultMode: 288 } # 0440
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
