# A pod for administration: kubectl exec octopii-admin -- octopii members
apiVersion: v1
kind: Pod
metadata:
  name: octopii-admin
spec:
  terminationGracePeriodSeconds: 1
  enableServiceLinks: false
  automountServiceAccountToken: false
  securityContext:
    runAsNonRoot: true
    runAsUser: 1000
    runAsGroup: 1000
    fsGroup: 1000
    seccompProfile: { type: RuntimeDefault }
  containers:
    - name: admin
      image: octopii
      command: [sleep, infinity]
      env:
        - { name: OCTOPII_CLIENT_CONFIG, value: /etc/octopii/client.json }
      securityContext:
        readOnlyRootFilesystem: true
        allowPrivilegeEscalation: false
        capabilities: { drop: [ALL] }
      volumeMounts:
        - { name: client, mountPath: /etc/octopii, readOnly: true }
  volumes:
    - name: client
      secret: { secretName: octopii-admin, defaultMode: 288 } # 0440
