{{- include "torc.restoreDefaults" . -}}
{{- if or .Values.autoscaling.enabled .Values.plainManifest }}
# The autoscaler policy. It takes effect once TORC_AUTOSCALE points to it: docs/operating/autoscaling.md.
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "torc.metadata" (list . "-autoscale") | nindent 2 }}
data:
  policy.toml: |
    {{- include "torc.policyFile" . | nindent 4 }}
{{- end }}
