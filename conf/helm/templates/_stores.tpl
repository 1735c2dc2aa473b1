{{/* A store is the value of archive, backup or restore. This is empty unless the store is in use. */}}
{{- define "quorum.hasStore" -}}{{ or .url .claimName | default "" }}{{- end -}}

{{/* What quorumctl calls the store. */}}
{{- define "quorum.location" -}}{{ .url | default (print "/store" (clean (print "/" .path))) }}{{- end -}}

{{/* The arguments for a store's encryption key, as items of a list. */}}
{{- define "quorum.keyArguments" -}}
{{- if .encryptionSecret }}
- --encryption-key=/encryption/key
{{- end }}
{{- end -}}

{{/* The command that writes to a store. The argument is a list of the root context and the store. */}}
{{- define "quorum.backupCommand" -}}
{{- $root := first . }}
{{- with last . -}}
- quorumctl
- backup
- --host={{ include "quorum.name" $root }}.{{ $root.Release.Namespace }}.svc.{{ $root.Values.clusterDomain }}
- {{ print "--to=" (include "quorum.location" .) | quote }}
{{- with int .keep }}
- --keep={{ . }}
{{- end }}
{{- include "quorum.keyArguments" . }}
{{- end }}
{{- end -}}

{{- define "quorum.validateStores" -}}
{{- range $name := list "archive" "backup" "restore" -}}
{{- with get $.Values $name -}}
{{- if and .url .claimName -}}
{{- fail (printf "%s.url and %s.claimName are both set. Choose either S3 or a volume" $name $name) -}}
{{- else if and .url (not (or .credentialsSecret .serviceAccountName)) -}}
{{- fail (printf "%s.url needs %s.credentialsSecret, a Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or %s.serviceAccountName, a ServiceAccount with a role" $name $name $name) -}}
{{- else if and (not (include "quorum.hasStore" .)) (or .credentialsSecret .serviceAccountName .encryptionSecret .until .cluster) -}}
{{- fail (printf "the values of %s have no effect without a location. Set %s.url or %s.claimName" $name $name $name) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
