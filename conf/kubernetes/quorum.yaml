# quorum.yaml -- a three-node cluster and its archiver, for Kubernetes 1.25 or later.
# See docs/kubernetes.md.
#
#     kubectl create secret generic quorum --from-literal=password="$(openssl rand -hex 16)"
#     kubectl apply -f conf/kubernetes/quorum.yaml
#
# Clients connect to quorum:6379 and http://quorum:8001, with the password from the secret.
apiVersion: v1
kind: Service
metadata:
  name: quorum
  labels: {app: quorum}
spec:
  # The service for clients. It includes the ready nodes, and each accepts reads and writes.
  selector: {app: quorum}
  ports:
    - {name: redis, port: 6379, targetPort: redis}
    - {name: http, port: 8001, targetPort: http}
---
apiVersion: v1
kind: Service
metadata:
  name: quorum-nodes
  labels: {app: quorum}
spec:
  # Gives each node a DNS name, such as quorum-0.quorum-nodes. The name is published before the node
  # is ready, because a node must reach the others to become ready.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: quorum}
  ports:
    - {name: raft, port: 9001, targetPort: raft}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: quorum
  labels: {app: quorum}
spec:
  # A drain evicts one node at a time, so that a majority stays available.
  maxUnavailable: 1
  selector:
    matchLabels: {app: quorum}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: quorum
  labels: {app: quorum}
spec:
  # This manifest sets no cluster secret, so only Quorum pods may connect to the Raft port.
  podSelector:
    matchLabels: {app: quorum}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - {port: redis}
        - {port: http}
    - from:
        - podSelector:
            matchLabels: {app: quorum}
      ports:
        - {port: raft}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: quorum
  labels: {app: quorum}
spec:
  replicas: 3
  serviceName: quorum-nodes
  # A node becomes ready only when a majority runs, so the pods must start in parallel.
  podManagementPolicy: Parallel
  # An update stops a pod even while a lower one is down, so run 'quorumctl status' first. With
  # OnDelete, a pod changes only when you delete it.
  updateStrategy: {type: RollingUpdate}
  selector:
    matchLabels: {app: quorum}
  template:
    metadata:
      labels: {app: quorum}
      annotations:
        # For Prometheus discovery by annotation. Prometheus must send the password.
        prometheus.io/scrape: "true"
        prometheus.io/port: "8001"
        prometheus.io/path: /metrics
    spec:
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      # Two nodes on one machine would fail together. This is not a spread constraint, because the
      # scheduler ignores all of those on a machine without a zone.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app: quorum}
      # To require three zones, use DoNotSchedule and add 'minDomains: 3'.
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: quorum}
      containers:
        - name: quorum
          image: quorum # built from conf/Dockerfile
          imagePullPolicy: IfNotPresent
          env:
            # quorum-0 to quorum-2 bootstrap the cluster, and later pods join it. Do not change
            # FOUNDERS when you scale. Set any option of conf/quorum.conf here as QUORUM_OPTION.
            - {name: FOUNDERS, value: "3"}
            - name: QUORUM_REQUIREPASS
              valueFrom:
                secretKeyRef: {name: quorum, key: password}
          ports:
            - {name: redis, containerPort: 6379}
            - {name: http, containerPort: 8001}
            - {name: raft, containerPort: 9001}
          # Loading a large data set can take minutes.
          startupProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 900
          livenessProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # A node with a full disk stays in the service, so that clients can delete keys.
          readinessProbe:
            httpGet: {path: "/readyz?exclude=disk", port: http}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 2
          lifecycle:
            # Lets the service route new clients elsewhere before the node stops.
            preStop:
              exec: {command: [sleep, "5"]}
          resources:
            requests: {cpu: 250m, memory: 512Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
      volumes:
        # The root file system is read-only, and quorumctl keeps a backup from a pipe in /tmp.
        - {name: tmp, emptyDir: {}}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: quorum-archive
  labels: {app: quorum-archiver}
spec:
  # For seven full snapshots and a week of log. It should not fail together with the nodes' volumes.
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 50Gi}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: quorum-archiver
  labels: {app: quorum-archiver}
spec:
  replicas: 1
  # Two machines cannot mount one volume.
  strategy: {type: Recreate}
  selector:
    matchLabels: {app: quorum-archiver}
  template:
    metadata:
      # Not the nodes' label, or the services would send clients here.
      labels: {app: quorum-archiver}
    spec:
      automountServiceAccountToken: false
      # The variables that Kubernetes makes for a service named quorum look like options.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: quorumctl
          image: quorum # the same as for the nodes
          imagePullPolicy: IfNotPresent
          # For S3, write --to=s3://BUCKET/PREFIX, and put the AWS_ variables into the secret below.
          command: [quorumctl, backup, --host=quorum, --to=/archive/quorum, --follow, --keep=7]
          envFrom:
            - secretRef: {name: quorum-aws, optional: true}
          env:
            - name: QUORUM_REQUIREPASS
              valueFrom:
                secretKeyRef: {name: quorum, key: password}
          resources:
            requests: {cpu: 100m, memory: 128Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: archive, mountPath: /archive}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: archive
          persistentVolumeClaim: {claimName: quorum-archive}
        # For quorumctl export and verify --full.
        - {name: tmp, emptyDir: {}}
