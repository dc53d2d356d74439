{{- include "torc.restoreDefaults" . -}}
apiVersion: v1
kind: Service
metadata:
  {{- include "torc.metadata" (list . "-peers") | nindent 2 }}
spec:
  clusterIP: None
  # Members have to find each other before any of them is ready.
  publishNotReadyAddresses: true
  selector: {{ include "torc.selector" . }}
  ports:
    - { name: resp, port: 7379 }
    - { name: peers, port: 17379 }
    - { name: metrics, port: 9464 }
---
# The service for clients. Any node can serve any key.
apiVersion: v1
kind: Service
metadata:
  {{- include "torc.metadata" (list . "") | nindent 2 }}
  {{- with .Values.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  {{- with .Values.service.trafficDistribution }}
  trafficDistribution: {{ . }}
  {{- end }}
  selector: {{ include "torc.selector" . }}
  ports:
    - { name: resp, port: 7379 }
    # The default port of Redis clients.
    - { name: redis, port: 6379, targetPort: resp }
    {{- if .Values.http.enabled }}
    - { name: {{ ternary "https" "http" .Values.tls.enabled }}, port: 8080 }
    {{- end }}
{{- with .Values.metrics.serviceMonitor }}
{{- if .enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "torc.metadata" (list $ "" .labels) | nindent 2 }}
spec:
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels: {{ include "torc.selector" $ }}
  # Only the peers' service has this port. It includes the pods that are not ready.
  endpoints:
    - { port: metrics{{ with .interval }}, interval: {{ . }}{{ end }} }
{{- end }}
{{- end }}
