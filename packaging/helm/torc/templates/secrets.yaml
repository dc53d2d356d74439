{{- include "torc.restoreDefaults" . -}}
{{- /*
The generated credentials. Each is taken from the cluster if it exists there, and outlives the release like the volumes,
so that clients can log in after an upgrade and after a reinstall.
*/ -}}
{{- $name := include "torc.name" . -}}
{{- $namespace := .Release.Namespace -}}
{{- $isRunning := lookup "apps/v1" "StatefulSet" $namespace $name -}}

{{- if not .Values.auth.existingSecret }}
{{- $live := (lookup "v1" "Secret" $namespace (print $name "-auth")).data | default dict }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "torc.metadata" (list . "-auth") | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep
    torc/auth-revision: {{ include "torc.authRevision" . | quote }}
data:
  password: {{ coalesce (b64enc .Values.auth.password) $live.password (randAlphaNum 40 | b64enc) | quote }}
  users.acl: {{ b64enc .Values.auth.acl | quote }}
{{- end }}

{{- if not (or .Values.tls.enabled .Values.auth.existingPeerSecret) }}
{{- $live := (lookup "v1" "Secret" $namespace (print $name "-peers")).data | default dict }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "torc.metadata" (list . "-peers") | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep
data:
  peer-secret: {{ get $live "peer-secret" | default (randAlphaNum 64 | b64enc) | quote }}
{{- end }}

{{- if and .Values.tls.enabled (not .Values.tls.existingSecret) }}
{{- $days := 3650 }}
{{- $ca := dict }}
{{- with (lookup "v1" "Secret" $namespace (print $name "-ca")).data }}
  {{- $ca = buildCustomCert (get . "ca.crt") (get . "ca.key") }}
{{- else }}
  {{- if $isRunning }}
    {{- fail (print "the secret " $name "-ca does not exist, and the running nodes would reject a new CA: uninstall the release, which keeps the data, and install it again") }}
  {{- end }}
  {{- $ca = genCA (print "Torc authority " $name) $days }}
{{- end }}
{{- $hosts := include "torc.serviceHosts" . | splitList "," }}
{{- /* Clients look for an IP address only among a certificate's addresses, and not among its names. */}}
{{- $addresses := list }}
{{- range .Values.tls.extraHosts }}
  {{- if regexMatch "^[0-9]+([.][0-9]+){3}$|:" . }}
    {{- $addresses = append $addresses . }}
  {{- else }}
    {{- $hosts = append $hosts . }}
  {{- end }}
{{- end }}
{{- $hosts = append $hosts "localhost" }}
{{- $issuedFor := print $ca.Cert $hosts (join "," $addresses) | sha256sum }}
{{- $live := lookup "v1" "Secret" $namespace (print $name "-tls") }}
{{- $issued := ternary $live.data dict (eq $issuedFor (dig "metadata" "annotations" "torc/issued-for" "" $live)) }}
---
# No pod mounts this secret. Upgrades use it to sign the certificates of new pods.
apiVersion: v1
kind: Secret
metadata:
  {{- include "torc.metadata" (list . "-ca") | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep
data:
  ca.crt: {{ b64enc $ca.Cert }}
  ca.key: {{ b64enc $ca.Key }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "torc.metadata" (list . "-tls") | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep
    torc/issued-for: {{ quote $issuedFor }}
data:
  ca.crt: {{ b64enc $ca.Cert }}
  {{- range include "torc.maxPods" . | atoi | until }}
  {{- $pod := print $name "-" . }}
  {{- if hasKey $issued (print $pod ".crt") }}
  {{ $pod }}.crt: {{ get $issued (print $pod ".crt") }}
  {{ $pod }}.key: {{ get $issued (print $pod ".key") }}
  {{- else }}
  {{- $host := print $pod "." $name "-peers." $namespace ".svc" }}
  {{- $names := concat (list $host (print $host "." $.Values.clusterDomain)) $hosts }}
  {{- $pair := genSignedCert $pod (concat (list "127.0.0.1" "::1") $addresses) $names $days $ca }}
  {{ $pod }}.crt: {{ b64enc $pair.Cert }}
  {{ $pod }}.key: {{ b64enc $pair.Key }}
  {{- end }}
  {{- end }}
{{- end }}
