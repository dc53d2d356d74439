{{/* Names, labels and other fragments that several resources share. */}}

{{- define "torc.name" -}}
{{- $default := ternary .Release.Name (print .Release.Name "-torc") (contains "torc" .Release.Name) -}}
{{- .Values.fullnameOverride | default $default -}}
{{- end -}}

{{/*
The only label in selectors. Its value is the ring's name instead of the chart's, because a selector cannot be changed,
and rings that were deployed without Helm select on this label alone. They would otherwise match other releases' pods.
*/}}
{{- define "torc.selector" -}}
{ app.kubernetes.io/name: {{ include "torc.name" . }} }
{{- end -}}

{{/* The metadata of a resource. Takes the context, the suffix of the name, and optionally further labels. */}}
{{- define "torc.metadata" -}}
{{- $root := first . -}}
name: {{ include "torc.name" $root }}{{ index . 1 }}
{{- if not $root.Values.plainManifest }}
namespace: {{ $root.Release.Namespace | quote }}
labels:
  app.kubernetes.io/name: {{ include "torc.name" $root }}
  app.kubernetes.io/instance: {{ $root.Release.Name | quote }}
  app.kubernetes.io/version: {{ $root.Chart.AppVersion | quote }}
  app.kubernetes.io/managed-by: {{ $root.Release.Service }}
  helm.sh/chart: {{ $root.Chart.Name }}-{{ $root.Chart.Version | replace "+" "_" }}
  {{- range slice . 2 }}
  {{- with . }}{{ toYaml . | nindent 2 }}{{ end }}
  {{- end }}
{{- end }}
{{- end -}}

{{/* The host names of the Service for clients, separated by commas. */}}
{{- define "torc.serviceHosts" -}}
{{- $name := include "torc.name" . -}}
{{- $qualified := print $name "." .Release.Namespace -}}
{{ $name }},{{ $qualified }},{{ $qualified }}.svc,{{ $qualified }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{- define "torc.scheme" -}}
{{ ternary "rediss" "redis" .Values.tls.enabled }}
{{- end -}}

{{/* The secret with the users, and the keys in it. A key is empty if the secret lacks it. */}}
{{- define "torc.authSecret" -}}
{{ .Values.auth.existingSecret | default (print (include "torc.name" .) "-auth") }}
{{- end -}}

{{- define "torc.passwordKey" -}}
{{ if .Values.auth.existingSecret }}{{ .Values.auth.passwordKey | default "" }}{{ else }}password{{ end }}
{{- end -}}

{{/* The generated file is used even if it is empty. Without an ACL file, nodes would keep the users that it had. */}}
{{- define "torc.aclKey" -}}
{{ if .Values.auth.existingSecret }}{{ .Values.auth.aclKey | default "" }}{{ else }}users.acl{{ end }}
{{- end -}}

{{/* The secret with which nodes authenticate each other: their certificates, or else a shared secret. */}}
{{- define "torc.peerSecret" -}}
{{- if .Values.tls.enabled -}}
{{ .Values.tls.existingSecret | default (print (include "torc.name" .) "-tls") }}
{{- else -}}
{{ .Values.auth.existingPeerSecret | default (print (include "torc.name" .) "-peers") }}
{{- end -}}
{{- end -}}

{{/* The fields that the pods of the nodes and of the backup have in common. */}}
{{- define "torc.pod" -}}
# The links of a Service named `torc` would set TORC_PORT to a URL.
enableServiceLinks: false
securityContext:
  {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- range $field := list "imagePullSecrets" "nodeSelector" "tolerations" }}
{{- with get $.Values $field }}
{{ $field }}:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
{{- end -}}

{{- define "torc.container" -}}
image: {{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- with .Values.image.pullPolicy }}
imagePullPolicy: {{ . }}
{{- end }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end -}}

{{- define "torc.replicationFactor" -}}
{{ int .Values.replicationFactor }}
{{- end -}}
