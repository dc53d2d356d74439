{{/* The environment of a node. */}}

{{- define "torc.environment" -}}
{{- $name := include "torc.name" . -}}
{{- $users := ternary "/etc/torc" "/etc/torc-auth" (eq (include "torc.authSecret" .) (include "torc.peerSecret" .)) -}}
{{- $anyAddress := ternary "'::'" "0.0.0.0" .Values.ipv6 -}}
- name: TORC_NODE
  valueFrom: { fieldRef: { fieldPath: metadata.name } }
- name: NAMESPACE
  valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
- { name: DOMAIN, value: '{{ $name }}-peers.$(NAMESPACE).svc' }
- { name: TORC_ADVERTISE, value: '$(TORC_NODE).$(DOMAIN)' }
# The initial members. Later pods join them, so this list never changes.
- name: TORC_PEERS
  value: {{ range until 3 }}{{ if . }},{{ end }}{{ $name }}-{{ . }}={{ $name }}-{{ . }}.$(DOMAIN):17379{{ end }}
- { name: TORC_BOOTSTRAP, value: 'true' }
- { name: TORC_JOIN_UNLISTED, value: 'true' }
{{- if ne (include "torc.replicationFactor" .) "3" }}
- { name: TORC_REPLICAS, value: '{{ include "torc.replicationFactor" . }}' }
{{- end }}
{{- if .Values.zoneAware }}
# Kubernetes copies this label from the pod's machine, from 1.35 on. Without it, the variable is empty and ignored.
- name: TORC_ZONE
  valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } }
{{- end }}
- { name: TORC_ADMIT, value: {{ .Values.admit }} }
{{- with .Values.mayShard }}
- { name: TORC_MAY_SHARD, value: '{{ join "," . }}' }
{{- end }}
{{- if .Values.plainManifest }}
# On an IPv6 cluster, use '::' for both addresses, and [::1] in the preStop hook.
{{- end }}
- { name: TORC_BIND, value: {{ $anyAddress }} }
- { name: TORC_METRICS_BIND, value: {{ $anyAddress }} }
# Use a subdirectory, because the mount point is owned by root and may contain lost+found.
- { name: TORC_DATA, value: /data/torc }
{{- with .Values.memory }}
- { name: TORC_MEMORY, value: {{ . }} }
{{- end }}
{{- with .Values.cache.maxmemory }}
- { name: TORC_MAXMEMORY, value: {{ . }} }
{{- end }}
{{- if ne .Values.cache.policy "noeviction" }}
- { name: TORC_MAXMEMORY_POLICY, value: {{ .Values.cache.policy }} }
{{- end }}
{{- with include "torc.passwordKey" . }}
- { name: TORC_REQUIREPASS_FILE, value: {{ $users }}/{{ . }} }
{{- end }}
{{- with include "torc.aclKey" . }}
- { name: TORC_ACLFILE, value: {{ $users }}/{{ . }} }
{{- end }}
{{- if .Values.tls.enabled }}
- { name: TORC_TLS_PORT, value: '7379' }
- { name: TORC_TLS_CLUSTER, value: 'true' }
- { name: TORC_TLS_AUTH_CLIENTS, value: 'no' }
- { name: TORC_TLS_CERT_FILE, value: '/etc/torc/$(TORC_NODE).crt' }
- { name: TORC_TLS_KEY_FILE, value: '/etc/torc/$(TORC_NODE).key' }
# The CA for ring members. If you use client certificates, give them a separate CA in TORC_TLS_CA_CERT_FILE.
- { name: TORC_TLS_CLUSTER_CA_CERT_FILE, value: /etc/torc/ca.crt }
{{- else }}
- { name: TORC_PEER_SECRET_FILE, value: /etc/torc/peer-secret }
{{- end }}
{{- if .Values.http.enabled }}
- { name: TORC_HTTP_PORT, value: '8080' }
- { name: TORC_HTTP_HOSTS, value: {{ prepend .Values.http.extraHosts (include "torc.serviceHosts" .) | join "," | quote }} }
{{- end }}
{{- if .Values.autoscaling.enabled }}
- { name: TORC_AUTOSCALE, value: /etc/torc-autoscale/policy.toml }
{{- end }}
{{- if .Values.settings }}
- { name: TORC_CONFIG, value: /etc/torc-settings/torc.toml }
{{- end }}
# These let `kubectl exec` run commands such as `torc status`.
- { name: TORC_URL, value: '{{ include "torc.scheme" . }}://$(TORC_ADVERTISE):7379' }
{{- if .Values.tls.enabled }}
- { name: TORC_TLS_CA, value: /etc/torc/ca.crt }
{{- end }}
{{- with include "torc.passwordKey" . }}
- { name: TORC_PASSWORD_FILE, value: {{ $users }}/{{ . }} }
{{- end }}
{{- end -}}
