{{/* Adds the values that a release of an older chart lacks. Every template begins with this. */}}
{{- define "quorum.completeValues" -}}
{{- include "quorum.addMissing" (list .Values (.Files.Get "files/added-values.yaml" | fromYaml)) -}}
{{- include "quorum.removeNulls" .Values -}}
{{- end -}}

{{/* Helm removes a null only together with a default, which the reused values no longer have. */}}
{{- define "quorum.removeNulls" -}}
{{- range $key, $value := . -}}
{{- if kindIs "invalid" $value }}{{ $_ := unset $ $key }}
{{- else if kindIs "map" $value }}{{ include "quorum.removeNulls" $value }}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* The argument is a list of values and their defaults. Sprig's merge would also replace false and 0.
A section that lacks only 'resources' stays as it is, because null removes those on purpose. */}}
{{- define "quorum.addMissing" -}}
{{- $values := first . -}}
{{- $isOlder := false -}}
{{- range $key, $_ := omit (last .) "resources" -}}
{{- $isOlder = or $isOlder (not (hasKey $values $key)) -}}
{{- end -}}
{{- range $key, $default := last . -}}
{{- if not (hasKey $values $key) -}}
{{- if $isOlder }}{{ $_ := set $values $key $default }}{{ end -}}
{{- else if and (kindIs "map" $default) (ne $key "resources") -}}
{{- include "quorum.addMissing" (list (get $values $key) $default) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* The prefix of all names. Pod R of shard S is PREFIX-S-R, which is also the node's ID. */}}
{{- define "quorum.name" -}}
{{- $name := ternary .Release.Name (printf "%s-quorum" .Release.Name) (contains "quorum" .Release.Name) -}}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,39}$" $name) -}}
{{- fail (printf "the release name makes the prefix %q, which must start with a letter and have at most 40 letters, digits and '-'. Choose another release name" $name) -}}
{{- end -}}
{{- $name -}}
{{- end -}}

{{/* All shards share one DNS domain, so that one wildcard certificate covers future shards too. */}}
{{- define "quorum.domain" -}}
{{ include "quorum.name" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{- define "quorum.releaseLabels" -}}
app.kubernetes.io/name: quorum
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{/* Selects the nodes, but not the pods of Jobs. */}}
{{- define "quorum.nodeLabels" -}}
{{ include "quorum.releaseLabels" . }}
app.kubernetes.io/component: node
{{- end -}}

{{- define "quorum.labels" -}}
{{ include "quorum.releaseLabels" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- end -}}

{{/* The name and number of the port that serves the HTTP API. */}}
{{- define "quorum.apiName" -}}{{ ternary "https" "http" .Values.tls.enabled }}{{- end -}}
{{- define "quorum.apiPort" -}}{{ ternary 8443 8001 .Values.tls.enabled }}{{- end -}}

{{/* The fields that all pods share. The caller may append volumes. */}}
{{- define "quorum.pod" -}}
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
{{- range $field := list "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
{{- with get $.Values $field }}
{{ $field }}: {{ toJson . }}
{{- end }}
{{- end }}
volumes:
  # The root file system is read-only, and quorumctl keeps a backup from a pipe in /tmp.
  - {name: tmp, emptyDir: {}}
{{- if .Values.tls.enabled }}
  - name: tls
    secret: {secretName: {{ .Values.tls.secretName | quote }}, defaultMode: 0440}
{{- end }}
{{- end -}}

{{/* The fields that their containers share. */}}
{{- define "quorum.container" -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end -}}

{{/* The mounts of the volumes in quorum.pod. */}}
{{- define "quorum.mounts" -}}
- {name: tmp, mountPath: /tmp}
{{- if .Values.tls.enabled }}
- {name: tls, mountPath: /tls, readOnly: true}
{{- end }}
{{- end -}}

{{/* The spec of a node's PersistentVolumeClaim. */}}
{{- define "quorum.claim" -}}
accessModes: [ReadWriteOnce]
{{- with .Values.storage.className }}
storageClassName: {{ quote . }}
{{- end }}
resources:
  requests: {storage: {{ .Values.storage.size }}}
{{- end -}}

{{/* An option's value as quoted text. YAML reads a bare yes as a boolean, and Helm prints large
numbers with an exponent. */}}
{{- define "quorum.optionValue" -}}
{{- if kindIs "bool" . }}{{ ternary "yes" "no" . | quote }}
{{- else if kindIs "float64" . }}{{ int64 . | quote }}
{{- else }}{{ quote . }}
{{- end -}}
{{- end -}}

{{/* The names and values of the cluster-wide options among 'options', as items of a list. */}}
{{- define "quorum.clusterOptions" -}}
{{- range $option, $value := .Values.options }}
{{- if regexMatch "^(maxmemory(-policy)?|maxdata|evict-at-safe-limit|json-and-search|redis-compat|search-default-(dialect|scorer)|(command|retry|hash|zset|hll-sparse|stream-node)-max-.*|stream-idmp-.*|set-max-intset-entries|list-max-.*-size)$" $option }}
- {{ $option }}
- {{ include "quorum.optionValue" $value }}
{{- end }}
{{- end }}
{{- end -}}

{{/* The variables from which both quorum and quorumctl take the port, password and certificate. */}}
{{- define "quorum.accessEnv" -}}
- {name: QUORUM_REDIS, value: {{ ternary "0" "6379" .Values.tls.enabled | quote }}}
{{- if .Values.tls.enabled }}
- {name: QUORUM_TLS_PORT, value: "6379"}
- {name: QUORUM_TLS_CERT_FILE, value: /tls/tls.crt}
- {name: QUORUM_TLS_KEY_FILE, value: /tls/tls.key}
- {name: QUORUM_TLS_CA_CERT_FILE, value: /tls/ca.crt}
{{- end }}
{{- with .Values.auth.passwordKey }}
- name: QUORUM_REQUIREPASS
  valueFrom:
    secretKeyRef: {name: {{ $.Values.auth.secretName | quote }}, key: {{ quote . }}}
{{- end }}
{{- end -}}

{{/* The variables of a node, except for shard-of. */}}
{{- define "quorum.nodeEnv" -}}
- {name: FOUNDERS, value: {{ int .Values.founders | quote }}}
{{- /* A reused image.tag may name version 0.3.0, which refuses this option. */}}
{{- if not (regexMatch "^v?0\\.3\\." .Values.image.tag) }}
# Otherwise empty pods could bootstrap a shard while its restored pod is still starting.
- {name: QUORUM_BOOTSTRAP_NEEDS_ALL, value: "yes"}
{{- end }}
{{ include "quorum.accessEnv" . }}
{{- with .Values.auth.clusterSecretKey }}
- {name: QUORUM_CLUSTER_AUTH, value: required}
- name: QUORUM_CLUSTER_SECRET
  valueFrom:
    secretKeyRef: {name: {{ $.Values.auth.secretName | quote }}, key: {{ quote . }}}
{{- end }}
{{- if .Values.tls.enabled }}
- {name: QUORUM_HTTP, value: "0"}
- {name: QUORUM_HTTPS, value: "8443"}
- {name: QUORUM_HEALTH_PORT, value: "8001"}
- {name: QUORUM_TLS_REPLICATION, value: required}
- {name: QUORUM_TLS_AUTH_CLIENTS, value: {{ ternary "yes" "no" .Values.tls.authClients | quote }}}
- name: QUORUM_TLS_PEER_NAMES
  value: {{ join " " .Values.tls.peerNames | default (printf "*.%s" (include "quorum.domain" .)) | quote }}
{{- end }}
# The value is empty unless something copies the machine's zone to this label of the pod.
- name: QUORUM_AVAILABILITY_ZONE
  valueFrom:
    fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}
{{- range $option, $value := .Values.options }}
- {name: QUORUM_{{ $option | upper | replace "-" "_" }}, value: {{ include "quorum.optionValue" $value }}}
{{- end }}
{{- end -}}

{{/* The port for plain clients, or nothing. */}}
{{- define "quorum.plainPort" -}}
{{- with int (get (.Values.options | default dict) "plain-port") }}{{ . }}{{ end -}}
{{- end -}}

{{/* Rejects what values.schema.json cannot express. */}}
{{- define "quorum.validate" -}}
{{- if gt (int .Values.founders) (int .Values.replicas) -}}
{{- fail (printf "replicas (%d) is less than founders (%d). Raise replicas or, for a new installation only, lower founders" (int .Values.replicas) (int .Values.founders)) -}}
{{- end -}}
{{- if and .Values.tls.authClients (not .Values.tls.enabled) -}}
{{- fail "tls.authClients has no effect without TLS. Set tls.enabled too" -}}
{{- end -}}
{{- $managed := splitList " " "id peers join bootstrap-needs-all shard-of data port raft-port redis http https tls-port health-port announce-raft availability-zone requirepass cluster-secret cluster-auth tls-cert-file tls-key-file tls-ca-cert-file tls-replication tls-auth-clients tls-peer-names" -}}
{{- range $option, $_ := .Values.options -}}
{{- if has $option $managed -}}
{{- fail (printf "the chart sets the option %s itself. Remove it from options; values.yaml lists the settings of the chart" $option) -}}
{{- end -}}
{{- end -}}
{{- include "quorum.validateStores" . -}}
{{- /* New pods with another number of founders could bootstrap a second cluster. */ -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (printf "%s-0" (include "quorum.name" .)) -}}
{{- $founders := dig "metadata" "annotations" "quorum/founders" "" . -}}
{{- if and $founders (ne (int $founders) (int $.Values.founders)) -}}
{{- fail (printf "founders cannot change after the installation. Set it to %s again" $founders) -}}
{{- end -}}
{{- end -}}
{{- end -}}
