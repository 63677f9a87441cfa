{{/* The name of the StatefulSet. A label of each pod holds it with a suffix of 11 characters. */}}
{{- define "ostraka.name" -}}
{{- if or (gt (len .Release.Name) 52) (contains "." .Release.Name) -}}
{{- fail "the release name must have at most 52 characters and no dot" -}}
{{- end -}}
{{- .Release.Name -}}
{{- end -}}

{{- define "ostraka.selector" -}}
app.kubernetes.io/name: ostraka
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "ostraka.labels" -}}
{{ include "ostraka.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end -}}

{{/* The fields of an HTTP probe, without its path. */}}
{{- define "ostraka.probe" -}}
port: http
scheme: {{ if .Values.tls.secretName }}HTTPS{{ else }}HTTP{{ end }}
{{- end -}}
