{{- include "torc.restoreDefaults" . -}}
{{- $name := include "torc.name" . -}}
{{- $scales := or .Values.autoscaling.enabled .Values.plainManifest -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "torc.metadata" (list . "") | nindent 2 }}
---
# Permissions of the preStop hook and the autoscaler. They cannot delete the volumes of the three initial members.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "torc.metadata" (list . "") | nindent 2 }}
rules:
  - apiGroups: [apps]
    resources: [statefulsets/scale]
    resourceNames: [{{ $name }}]
    verbs: [get{{ if $scales }}, update{{ end }}]
  {{- /* A rule with an empty list of names would cover every claim in the namespace. */}}
  {{- with and $scales (untilStep 3 (include "torc.maxPods" . | atoi) 1) }}
  - apiGroups: ['']
    resources: [persistentvolumeclaims]
    resourceNames:
      {{- range . }}
      - data-{{ $name }}-{{ . }}
      {{- end }}
    verbs: [delete]
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "torc.metadata" (list . "") | nindent 2 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects:
  - { kind: ServiceAccount, name: {{ $name }} }
