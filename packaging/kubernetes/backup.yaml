# Generated from packaging/helm by `npm run docs`. Edit a copy, or use the chart.
#
# Backs up the ring of torc.yaml to S3 every night, verifies the backup, and keeps the newest seven. It needs a secret
# with these variables; add AWS_ENDPOINT_URL for storage other than Amazon S3:
#
#   kubectl create secret generic torc-backup --from-env-file=backup.env
#
#   LOCATION=s3://bucket/torc
#   TORC_USER=backup
#   TORC_PASSWORD=...
#   AWS_REGION=...
#   AWS_ACCESS_KEY_ID=...
#   AWS_SECRET_ACCESS_KEY=...
#
# To use a role instead, omit the last two, and bind the role to the service account torc-backup.
---
# The identity of the backup job. A cloud role can be bound to it, in place of an access key.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: torc-backup
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: torc-backup
spec:
  schedule: "0 2 * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # A retry would add a backup, and push an older day's out of those that are kept.
      backoffLimit: 0
      template:
        metadata:
          labels: { app.kubernetes.io/name: torc-backup }
        spec:
          restartPolicy: Never
          serviceAccountName: torc-backup
          # The job does not call Kubernetes. A role's token is mounted separately.
          automountServiceAccountToken: false
          # The links of a Service named `torc` would set TORC_PORT to a URL.
          enableServiceLinks: false
          securityContext:
            fsGroup: 1000
            fsGroupChangePolicy: OnRootMismatch
            runAsGroup: 1000
            runAsNonRoot: true
            runAsUser: 1000
            seccompProfile:
              type: RuntimeDefault
          containers:
            - name: backup
              image: registry.example.com/torc:0.7.0
              imagePullPolicy: IfNotPresent
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: { drop: [ALL] }
              command:
                - sh
                - -ec
                - |
                  torc backup create "$LOCATION" --verify
                  torc backup prune "$LOCATION" --keep 7
              env:
                - { name: TORC_URL, value: 'rediss://torc:7379' }
                - { name: TORC_TLS_CA, value: /etc/torc/ca.crt }
              envFrom:
                - secretRef: { name: torc-backup }
              resources:
                limits:
                  memory: 1Gi
                requests:
                  cpu: 500m
                  memory: 512Mi
              volumeMounts:
                - { name: ca, mountPath: /etc/torc, readOnly: true }
          volumes:
            - name: ca
              secret:
                secretName: torc
                items: [{ key: ca.crt, path: ca.crt }]
