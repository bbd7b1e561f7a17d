# See docs/containers.md.

image:
  # Where you have pushed the image of the Dockerfile. Required.
  repository: ''
  # Default: the chart's version.
  tag: ''
  pullPolicy: IfNotPresent
imagePullSecrets: []

# ledgerhold.yaml, as a map or as text (--set-file config=ledgerhold.yaml). Required.
config: null

# The names of existing Secrets. Each of their keys is a file in /run/secrets/ledgerhold.
secrets: []

# The volume at /var/lib/ledgerhold, for state, restore plans, and a vault that is a folder. Uninstalling keeps it.
persistence:
  size: 20Gi
  storageClass: ''
  existingClaim: ''

restore:
  # The arguments of `ledgerhold restore`, such as [run, --fenced]. While set, a Job runs them and serve is stopped.
  args: []
  # A Secret with the key identity.txt. Only the Job mounts it.
  identitySecret: ''

# These two need the Prometheus Operator. `labels` must match the selectors of your Prometheus.
serviceMonitor: { enabled: false, interval: 1m, labels: {} }
prometheusRule: { enabled: false, labels: {} }
# A ConfigMap for Grafana's sidecar.
dashboard: { enabled: false, labels: { grafana_dashboard: '1' } }

# Of the metrics. If the config has `console`, the Service also has port 7780.
port: 9464

# Leads the host and path of the config's console.url to the console. The metrics stay inside the cluster.
ingress: { enabled: false, className: '', annotations: {}, tlsSecret: '' }

rbac:
  # Lets the pod scale what the config names under deployment.kubernetes, so that `doctor` can check it and `restore run` use it.
  scale: false
  # Lets the pod take, list and delete volume snapshots in its namespace. Its ClusterRole may also retain and free their contents.
  # From Kubernetes 1.30 on, an admission policy limits that role to the contents of Ledgerhold's own snapshots.
  snapshots: false
  # Rights only for the Job of `run`: those of `scale`. With `snapshots`, also for `apply --replace-claims`: to create and delete
  # claims in its namespace, and patch any PersistentVolume of the cluster, which is how it keeps the old volume.
  # It may also create VolumeSnapshotContents, to use a snapshot that has outlived its namespace.
  restore: false

serviceAccount:
  # Such as eks.amazonaws.com/role-arn, for a vault in S3.
  annotations: {}

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  # Secrets belong to root and this group. Without it they cannot be read.
  fsGroup: 1000
  # Otherwise each start changes the mode of every file in the vault.
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }

resources:
  requests: { cpu: 100m, memory: 256Mi }

env: []
extraVolumes: []
extraVolumeMounts: []
podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
affinity: {}
