{{- include "torc.restoreDefaults" . -}}
{{- if .Values.backup.enabled -}}
{{- $name := include "torc.name" . -}}
{{- $backup := .Values.backup -}}
# The identity of the backup job. A cloud role can be bound to it, in place of an access key.
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "torc.metadata" (list . "-backup") | nindent 2 }}
  {{- with $backup.serviceAccountAnnotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
---
{{- if $backup.follow.enabled }}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "torc.metadata" (list . "-backup") | nindent 2 }}
spec:
  replicas: 1
  # Two followers would store every change twice.
  strategy: { type: Recreate }
  selector:
    matchLabels: { app.kubernetes.io/name: {{ $name }}-backup }
  template:
    {{- include "torc.backupPod" . | nindent 4 }}
{{- else }}
apiVersion: batch/v1
kind: CronJob
metadata:
  {{- include "torc.metadata" (list . "-backup") | nindent 2 }}
spec:
  schedule: {{ quote $backup.schedule }}
  {{- with $backup.timeZone }}
  timeZone: {{ quote . }}
  {{- end }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # A retry would add a backup, and push an older day's out of those that are kept.
      backoffLimit: 0
      template:
        {{- include "torc.backupPod" . | nindent 8 }}
{{- end }}
{{- end }}
