{{/*
Helm reads a name without a value, such as `password:`, as null, and deletes its default. Every template first restores
these defaults, which are repeated here because a template cannot read values.yaml. The values that are left out are
empty by default, or null has a use for them: it removes a limit, a field of the security context, a secret's key or
the requirement of separate machines, or it leaves the choice to Torc, Kubernetes or Prometheus.
*/}}
{{- define "torc.restoreDefaults" -}}
{{- $_ := merge .Values (include "torc.defaults" . | fromYaml) -}}
{{- end -}}

{{- define "torc.defaults" -}}
image: {}
replicaCount: 3
replicationFactor: 3
admit: any
resources: {}
persistence: { size: 20Gi, storageClass: '' }
cache: { policy: noeviction }
auth: { password: '', acl: '' }
tls: { enabled: false }
backup: { schedule: 0 2 * * *, keep: 7, follow: { enabled: false, keep: 7d }, resources: {} }
metrics: { serviceMonitor: {} }
autoscaling: { enabled: false, minNodes: 3, maxNodes: 9 }
http: { extraHosts: [] }
settings: {}
service: { type: ClusterIP }
clusterDomain: cluster.local
ipv6: false
podAnnotations: {}
podLabels: {}
podSecurityContext: {}
plainManifest: false
{{- end -}}
