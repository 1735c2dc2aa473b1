{{- include "quorum.validate" . }}
{{- $name := include "quorum.name" . }}
{{- range $shard := until (int .Values.shards) }}
{{- $selector := set (include "quorum.nodeLabels" $ | fromYaml) "quorum/shard" (toString $shard) | toJson }}
{{- with $ }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}-{{ $shard }}
  labels: {{- include "quorum.labels" . | nindent 4 }}
spec:
  # A drain evicts one node of the shard at a time, so that a majority stays available.
  maxUnavailable: 1
  selector:
    matchLabels: {{ $selector }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}-{{ $shard }}
  labels: {{- include "quorum.labels" . | nindent 4 }}
  annotations:
    quorum/founders: {{ int .Values.founders | quote }}
spec:
  replicas: {{ int .Values.replicas }}
  serviceName: {{ $name }}-nodes
  # A node becomes ready only when a majority runs, so the pods must start in parallel.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{ $selector }}
  # The template depends on neither 'shards' nor 'replicas', so scaling restarts no node.
  template:
    metadata:
      labels: {{ $selector }}
      {{- with .Values.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      {{- include "quorum.pod" . | nindent 6 }}
      terminationGracePeriodSeconds: 60
      {{- $spread := dict "kubernetes.io/hostname" .Values.spread.machines "topology.kubernetes.io/zone" .Values.spread.zones }}
      {{- if without (values $spread) "none" }}
      topologySpreadConstraints:
        {{- range $key, $strength := $spread }}
        {{- if ne $strength "none" }}
        - maxSkew: 1
          topologyKey: {{ $key }}
          whenUnsatisfiable: {{ eq $strength "required" | ternary "DoNotSchedule" "ScheduleAnyway" }}
          labelSelector:
            matchLabels: {{ $selector }}
        {{- end }}
        {{- end }}
      {{- end }}
      containers:
        - name: quorum
          {{- include "quorum.container" . | nindent 10 }}
          env:
            {{- include "quorum.nodeEnv" . | nindent 12 }}
            {{- if $shard }}
            # Shards are numbered in the order of their registration. Each registers through the
            # previous one, so its number is that of its StatefulSet.
            - name: QUORUM_SHARD_OF
              value: {{ $name }}-{{ sub $shard 1 }}-0.{{ include "quorum.domain" . }}:9001
            {{- end }}
          ports:
            - {name: redis, containerPort: 6379}
            {{- with include "quorum.plainPort" . }}
            - {name: redis-plain, containerPort: {{ . }}}
            {{- end }}
            - {name: {{ include "quorum.apiName" . }}, containerPort: {{ include "quorum.apiPort" . }}}
            - {name: raft, containerPort: 9001}
          # Loading a large data set can take minutes.
          startupProbe:
            httpGet: {path: /livez, port: 8001}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 900
          livenessProbe:
            httpGet: {path: /livez, port: 8001}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: 8001}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 2
          lifecycle:
            # Lets the service route new clients elsewhere before the node stops.
            preStop:
              exec: {command: [sleep, "5"]}
          resources: {{ .Values.resources | default dict | toJson }}
          volumeMounts:
            - {name: data, mountPath: /data}
            {{- if .Values.tls.enabled }}
            - {name: tls, mountPath: /tls, readOnly: true}
            {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size }}}
{{- end }}
{{- end }}
