{{- $name := include "quorum.name" . }}

{{- /* The start of a Job's pod template. The caller adds variables and the command. */}}
{{- define "quorum.jobTemplate" -}}
metadata:
  labels: {{- include "quorum.releaseLabels" . | nindent 4 }}
spec:
  {{- include "quorum.pod" . | nindent 2 }}
  restartPolicy: Never
  containers:
    - name: quorumctl
      {{- include "quorum.container" . | nindent 6 }}
      resources: {{ .Values.jobResources | default dict | toJson }}
      {{- if .Values.tls.enabled }}
      volumeMounts:
        - {name: tls, mountPath: /tls, readOnly: true}
      {{- end }}
      env:
        {{- include "quorum.accessEnv" . | nindent 8 }}
{{- end }}

{{- if and .Values.rebalance.enabled (gt (int .Values.shards) 1) }}
{{- $template := include "quorum.jobTemplate" . }}
---
# This is not a hook, because Helm would wait for it, and a rebalance can outlast Helm's timeout.
# A Job cannot be changed, so a change of its template gives it a new name.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-rebalance-{{ int .Values.shards }}-{{ sha256sum $template | trunc 8 }}
  labels:
    {{- include "quorum.labels" . | nindent 4 }}
    app.kubernetes.io/component: rebalance
spec:
  # A rebalance that is run again continues where the last one stopped.
  backoffLimit: 20
  template:
    {{- $template | nindent 4 }}
          command:
            - quorumctl
            - rebalance
            - -h
            - {{ $name }}-0-0.{{ include "quorum.domain" . }}
            - --wait-for-shards
            - {{ int .Values.shards | quote }}
{{- end }}

{{- if .Values.scaleDownCheck.enabled }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-scale-down-check
  labels: {{- include "quorum.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  template:
    {{- include "quorum.jobTemplate" . | nindent 4 }}
            - {name: NAME, value: {{ quote $name }}}
            - {name: DOMAIN, value: {{ include "quorum.domain" . }}}
            - {name: SHARDS, value: {{ int .Values.shards | quote }}}
            - {name: REPLICAS, value: {{ int .Values.replicas | quote }}}
          command:
            - sh
            - -c
            # Kubernetes reads $$ as $, and $(NAME) as a variable.
            - {{ .Files.Get "files/scale-down-check.sh" | replace "$" "$$" | quote }}
{{- end }}
