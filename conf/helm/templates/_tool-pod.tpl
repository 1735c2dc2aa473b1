{{/* The template of a pod that runs quorumctl. The caller adds variables and the command.
The argument is a dict of root, component and, optionally:
  store        the store that the pod uses
  data         the claim of a node, which the pod fills from the store
  resources    instead of jobResources
  isPermanent  the pod belongs to a Deployment */}}
{{- define "quorum.toolPod" -}}
{{- $store := .store | default dict }}
{{- $secrets := dict "credentials" $store.credentialsSecret "encryption" $store.encryptionSecret -}}
metadata:
  labels:
    {{- include "quorum.releaseLabels" .root | nindent 4 }}
    app.kubernetes.io/component: {{ .component }}
spec:
  {{- include "quorum.pod" .root | nindent 2 }}
    {{- range $volume, $secret := $secrets }}
    {{- if $secret }}
    - {name: {{ $volume }}, secret: {secretName: {{ quote $secret }}, defaultMode: 0440}}
    {{- end }}
    {{- end }}
    {{- with $store.claimName }}
    - {name: store, persistentVolumeClaim: {claimName: {{ quote . }}}}
    {{- end }}
    {{- with .data }}
    - {name: data, persistentVolumeClaim: {claimName: {{ . }}}}
    {{- end }}
  {{- /* EKS mounts a token of its own for the role, so the pod still needs none for the API. */}}
  {{- with $store.serviceAccountName }}
  serviceAccountName: {{ quote . }}
  {{- end }}
  restartPolicy: {{ if .isPermanent }}Always{{ else }}Never{{ end }}
  containers:
    - name: quorumctl
      {{- include "quorum.container" .root | nindent 6 }}
      resources: {{ .resources | default .root.Values.jobResources | default dict | toJson }}
      volumeMounts:
        {{- include "quorum.mounts" .root | nindent 8 }}
        {{- range $volume, $secret := $secrets }}
        {{- if $secret }}
        - {name: {{ $volume }}, mountPath: /{{ $volume }}, readOnly: true}
        {{- end }}
        {{- end }}
        {{- if $store.claimName }}
        - {name: store, mountPath: /store, readOnly: {{ not (empty .data) }}}
        {{- end }}
        {{- if .data }}
        - {name: data, mountPath: /data}
        {{- end }}
      {{- with $store.credentialsSecret }}
      envFrom:
        - secretRef: {name: {{ quote . }}}
      {{- end }}
      env:
        {{- include "quorum.accessEnv" .root | nindent 8 }}
{{- end -}}

{{- /* A script as a word of a command. Kubernetes reads $$ as $, and $(NAME) as a variable. */}}
{{- define "quorum.script" }}{{ replace "$" "$$" . | quote }}{{ end }}
