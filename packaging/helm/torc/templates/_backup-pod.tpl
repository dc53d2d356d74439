{{/* The pod of the nightly backup, or of the follower that replaces it. */}}
{{- define "torc.backupPod" -}}
{{- $name := include "torc.name" . -}}
{{- $backup := .Values.backup -}}
metadata:
  labels: { app.kubernetes.io/name: {{ $name }}-backup }
spec:
  restartPolicy: {{ if $backup.follow.enabled }}Always{{ else }}Never{{ end }}
  serviceAccountName: {{ $name }}-backup
  # The job does not call Kubernetes. A role's token is mounted separately.
  automountServiceAccountToken: false
  {{- include "torc.pod" . | nindent 2 }}
  containers:
    - name: backup
      {{- include "torc.container" . | nindent 6 }}
      command:
        - sh
        - -ec
        - |
          {{- if $backup.follow.enabled }}
          exec torc backup follow "$LOCATION" --keep {{ $backup.follow.keep }}
          {{- else }}
          torc backup create "$LOCATION" --verify
          torc backup prune "$LOCATION" --keep {{ $backup.keep }}
          {{- end }}
      env:
        - { name: TORC_URL, value: '{{ include "torc.scheme" . }}://{{ $name }}:7379' }
        {{- if .Values.tls.enabled }}
        - { name: TORC_TLS_CA, value: /etc/torc/ca.crt }
        {{- end }}
        {{- if $backup.keySecret }}
        - { name: TORC_BACKUP_KEY_FILE, value: /etc/torc-backup/backup.key }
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
        {{- toYaml $backup.resources | nindent 8 }}
  {{- if or .Values.tls.enabled $backup.keySecret }}
      volumeMounts:
        {{- if .Values.tls.enabled }}
        - { name: ca, mountPath: /etc/torc, readOnly: true }
        {{- end }}
        {{- if $backup.keySecret }}
        - { name: key, mountPath: /etc/torc-backup, readOnly: true }
        {{- end }}
  volumes:
    {{- if .Values.tls.enabled }}
    - name: ca
      secret:
        secretName: {{ include "torc.peerSecret" . | toYaml }}
        items: [{ key: ca.crt, path: ca.crt }]
    {{- end }}
    {{- with $backup.keySecret }}
    - name: key
      secret:
        secretName: {{ toYaml . }}
        items: [{ key: backup.key, path: backup.key }]
    {{- end }}
  {{- end }}
{{- end -}}
