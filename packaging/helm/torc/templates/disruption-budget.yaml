{{- include "torc.restoreDefaults" . -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "torc.metadata" (list . "") | nindent 2 }}
spec:
  # Five replicas would tolerate two, but `torc replicas` can lower their number without Kubernetes knowing.
  maxUnavailable: 1
  selector:
    matchLabels: {{ include "torc.selector" . }}
