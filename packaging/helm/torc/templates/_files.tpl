{{/* The configuration files of a node. */}}

{{/*
Formats a map as TOML. Nested maps become tables. YAML reads `cluster-enabled: no` as a boolean, which that setting
rejects, so booleans become "yes" and "no", which switches accept too.
*/}}
{{- define "torc.toml" -}}
{{- range $key, $value := . }}
{{- if kindIs "bool" $value }}
{{ $key }} = "{{ ternary "yes" "no" $value }}"
{{- else if not (kindIs "map" $value) }}
{{ $key }} = {{ toRawJson $value }}
{{- end }}
{{- end }}
{{- range $key, $value := . }}
{{- if kindIs "map" $value }}

[{{ $key }}]
{{- include "torc.toml" $value }}
{{- end }}
{{- end }}
{{- end -}}

{{- define "torc.policyFile" -}}
min-nodes = {{ .Values.autoscaling.minNodes }}
max-nodes = {{ .Values.autoscaling.maxNodes }}
{{- with .Values.mayShard }}
may-shard = "{{ join "," . }}"
{{- end }}
{{- include "torc.toml" .Values.autoscaling.policy }}

[provider]
kind = "kubernetes"
server = "https://kubernetes.default.svc"
statefulset = "{{ include "torc.name" . }}"
volume-claim = "data"
namespace-file = "/var/run/secrets/kubernetes.io/serviceaccount/namespace"
token-file = "/var/run/secrets/kubernetes.io/serviceaccount/token"
ca-file = "/var/run/secrets/kubernetes.io/serviceaccount/ca.crt"
{{- end -}}
