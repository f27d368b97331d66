# docs/operate/run.md#run-on-kubernetes shows how to use this chart.
# The release "shop" has the pods shop-0, shop-1 and so on, which clients reach at
# shop-0.shop.NAMESPACE.svc:7001.

# Required. The image of deploy/Dockerfile or of your application, with its tag. The pods run its
# default command as userId, and can write only to /var/lib/octopii and /tmp.
image: ""
# The names of the Secrets for the image's registry.
imagePullSecrets: []
# The pods' runAsUser, runAsGroup and fsGroup. "auto" leaves them to the platform, as on OpenShift.
userId: 1000

# The name of the cluster, as in its secret or certificates. Default: the name of the release.
cluster: ""

# Set either secretName or certificates.secretName. The chart never creates or changes a Secret.
# The name of a Secret whose key "secret" holds the output of "octopii certs secret".
secretName: ""
certificates:
  # The name of a Secret with the files of "octopii certs issue --nodes N".
  secretName: ""
  # The name of a Secret with admin.pem, admin.key and authority.pem. Adds the Deployment
  # RELEASE-admin, in which to run the CLI.
  adminSecretName: ""

# 1, 3, 5 or 7. To change it, follow docs/operate/members.md#change-the-number-of-replicas.
replicas: 3

# Whether empty replicas may create a cluster. Set it to false once the first rollout has finished,
# so that replicas that have all lost their volumes wait instead of serving an empty cluster.
bootstrap: true

application:
  # The port of your application, or 0 for none. Sets PORT, and adds the Service RELEASE-app, which
  # forwards port 80 to the ready pods.
  port: 0
  # The health checks on that port.
  readinessPath: /ops/readyz
  # Such as /ops/livez. Default: a pod is live while its port accepts connections.
  livenessPath: ""
  # The metrics on the private port 7700, whose address the application gets in OCTOPII_HTTP.
  metricsPath: /ops/metrics
  # How long a stopping pod keeps serving before it gets SIGTERM. It must exceed the time that your
  # proxies take to drop an endpoint. The image needs the program "sleep".
  drainSeconds: 5

# The volume of each replica, which outlives the release. An upgrade cannot change these.
storage:
  size: 10Gi
  # Default: the default storage class.
  className: ""

resources:
  requests: { cpu: 500m, memory: 1Gi }
  # A memory limit, such as { memory: 4Gi }, protects the machine's other pods. All replicas hold
  # the same data, so they would reach it together: also set OCTOPII_MAX_DATA_BYTES well below it.
  limits: {}

# Restricts the connections to the pods, if your network plugin enforces a NetworkPolicy.
# application.port, the kubelet's probes and outgoing connections stay open. Each list holds
# sources such as { namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: web } } }.
networkPolicy:
  enabled: false
  # The sources that may reach port 7001, in addition to the pods of this release.
  clients: []
  # The sources that may reach the metrics and the dashboard on port 7700.
  monitoring: []

# Makes the API server refuse "kubectl scale", an autoscaler and any other edit of the number of
# replicas. Needs Kubernetes 1.30, and the right to create a ValidatingAdmissionPolicy.
admissionPolicy:
  enabled: false

# A continuous backup. Set either destination or claimName, and give each release its own.
backup:
  # A URL such as s3://my-bucket/shop?region=eu-west-1. Supply the credentials with envFrom or
  # serviceAccountName.
  destination: ""
  # The name of a ReadWriteMany PersistentVolumeClaim, which the pods mount at /mnt/backups.
  claimName: ""
  # The age key that encrypts the backup.
  publicKey: ""

# Resources for the Prometheus Operator.
monitoring:
  # Adds a PodMonitor.
  enabled: false
  # Adds a PrometheusRule: --set-file monitoring.rules=deploy/prometheus/alerts.yml
  # Those rules cover all clusters, so set this in one release only.
  rules: ""
  # The labels by which your Prometheus selects both.
  labels: {}

# Runs the pods without a node, for docs/operate/recover.md#restore-or-recover-on-kubernetes.
maintenance: false

# More variables, such as { OCTOPII_MAX_DATA_BYTES: 1000000000 }.
env: {}
# More sources of variables, such as [{ secretRef: { name: aws } }].
envFrom: []

# These have the same meaning as in a pod.
podAnnotations: {}
serviceAccountName: ""
nodeSelector: {}
tolerations: []
# Default: prefer a different machine for each replica.
affinity: {}
# More volumes, such as the certificates of a client of another cluster.
volumes: []
volumeMounts: []

# The DNS domain of the Kubernetes cluster. It is part of the members' addresses.
clusterDomain: cluster.local
