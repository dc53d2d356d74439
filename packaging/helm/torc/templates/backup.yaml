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
        metadata:
          labels: { app.kubernetes.io/name: {{ $name }}-backup }
        spec:
          restartPolicy: Never
          serviceAccountName: {{ $name }}-backup
          # The job does not call Kubernetes. A role's token is mounted separately.
          automountServiceAccountToken: false
          {{- include "torc.pod" . | nindent 10 }}
          containers:
            - name: backup
              {{- include "torc.container" . | nindent 14 }}
              command:
                - sh
                - -ec
                - |
                  torc backup create "$LOCATION" --verify
                  torc backup prune "$LOCATION" --keep {{ $backup.keep }}
              env:
                - { name: TORC_URL, value: '{{ include "torc.scheme" . }}://{{ $name }}:7379' }
                {{- if .Values.tls.enabled }}
                - { name: TORC_TLS_CA, value: /etc/torc/ca.crt }
                {{- end }}
                {{- $variables := dict "LOCATION" $backup.location "TORC_USER" $backup.user }}
                {{- $variables = merge $variables (dict "AWS_REGION" $backup.region "AWS_ENDPOINT_URL_S3" $backup.endpoint) }}
                {{- range $variable, $value := $variables }}
                {{- if $value }}
                - { name: {{ $variable }}, value: {{ quote $value }} }
                {{- end }}
                {{- end }}
                {{- with and (not $backup.user) (include "torc.passwordKey" .) }}
                - name: TORC_PASSWORD
                  valueFrom: { secretKeyRef: { name: {{ include "torc.authSecret" $ | toYaml }}, key: {{ quote . }} } }
                {{- end }}
              {{- with $backup.existingSecret }}
              envFrom:
                - secretRef: { name: {{ toYaml . }} }
              {{- end }}
              resources:
                {{- toYaml $backup.resources | nindent 16 }}
          {{- if .Values.tls.enabled }}
              volumeMounts:
                - { name: ca, mountPath: /etc/torc, readOnly: true }
          volumes:
            - name: ca
              secret:
                secretName: {{ include "torc.peerSecret" . | toYaml }}
                items: [{ key: ca.crt, path: ca.crt }]
          {{- end }}
{{- end }}
