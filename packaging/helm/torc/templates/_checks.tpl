{{/* Rejects mistakes that the schema cannot see, before anything is changed. */}}

{{/* The bytes of a size in the units of Torc or Kubernetes. */}}
{{- define "torc.bytes" -}}
{{- $text := toString . -}}
{{- $unit := regexFind "[A-Za-z]*$" $text | lower -}}
{{- $base := ternary 1000 1024 (eq (len $unit) 1) -}}
{{- $bytes := regexFind "^[0-9.e+]*[0-9]" $text | float64 -}}
{{- range until (get (dict "k" 1 "m" 2 "g" 3 "t" 4 "p" 5) (trunc 1 $unit) | default 0) -}}
  {{- $bytes = mulf $bytes $base -}}
{{- end -}}
{{ int64 $bytes }}
{{- end -}}

{{/* A warning if the memory limit leaves less than the 200 MiB that a busy node needs besides its budget. */}}
{{- define "torc.memoryWarning" -}}
{{- with and .Values.memory (dig "limits" "memory" "" .Values.resources) -}}
  {{- if lt (sub (include "torc.bytes" .) (include "torc.bytes" $.Values.memory)) (mul 200 1024 1024) -}}
    WARNING: memory ({{ $.Values.memory }}) does not fit resources.limits.memory ({{ . }}), so the pods may be killed under load: a node needs at least 200Mi more than its budget. Raise the limit, or lower memory.
  {{- end -}}
{{- end -}}
{{- end -}}

{{- define "torc.checkValues" -}}
{{- $name := include "torc.name" . -}}
{{- $auth := .Values.auth -}}
{{- if not .Values.image.repository -}}
  {{- fail "image.repository is not set: build packaging/docker/Dockerfile, push it to your registry, and name it there" -}}
{{- end -}}
{{- if not (regexMatch "^[a-z][-a-z0-9]{0,39}$" $name) -}}
  {{- fail (print "the ring cannot be named " $name ": set fullnameOverride to at most 40 letters, digits and dashes, beginning with a letter") -}}
{{- end -}}
{{- if ne (toYaml $name) $name -}}
  {{- fail (print "the ring cannot be named " $name ", which YAML does not read as a string: change fullnameOverride") -}}
{{- end -}}

{{- /* The schema admits a string only so that a value such as east=3 gets this explanation. */ -}}
{{- if kindIs "string" .Values.replicationFactor -}}
  {{- fail (print "replicationFactor (" (quote .Values.replicationFactor) ") must be an unquoted number: all pods are in one data centre, whose racks are their zones") -}}
{{- end -}}

{{- with and .Values.memory (dig "limits" "memory" "" .Values.resources) -}}
  {{- if ge (include "torc.bytes" $.Values.memory | int64) (include "torc.bytes" . | int64) -}}
    {{- fail (print "memory (" $.Values.memory ") must be below resources.limits.memory (" . "), or the pods would be killed: raise the limit to at least 1Gi more than the budget") -}}
  {{- end -}}
{{- end -}}
{{- with .Values.cache.maxmemory -}}
  {{- if ge (include "torc.bytes" . | int64) (include "torc.bytes" $.Values.persistence.size | int64) -}}
    {{- fail (print "cache.maxmemory (" . ") must be below persistence.size (" $.Values.persistence.size "), because it counts the data on each node's volume") -}}
  {{- end -}}
{{- end -}}

{{- if and $auth.existingSecret (or $auth.password $auth.acl) -}}
  {{- fail "auth.password and auth.acl have no effect with auth.existingSecret: put them into that secret" -}}
{{- end -}}
{{- if and $auth.existingSecret (not $auth.passwordKey) (not $auth.aclKey) -}}
  {{- fail "auth.existingSecret needs auth.passwordKey or auth.aclKey: a node does not start without a password" -}}
{{- end -}}
{{- if and (not .Values.tls.enabled) (or .Values.tls.existingSecret .Values.tls.extraHosts) -}}
  {{- fail "tls.existingSecret and tls.extraHosts have no effect without TLS: set tls.enabled=true" -}}
{{- end -}}

{{- with .Values.autoscaling -}}
  {{- if lt (int .maxNodes) (int .minNodes) -}}
    {{- fail (print "autoscaling.maxNodes (" .maxNodes ") must be at least autoscaling.minNodes (" .minNodes ")") -}}
  {{- end -}}
{{- end -}}

{{- with .Values.backup -}}
  {{- if and .follow.enabled (not .enabled) -}}
    {{- fail "backup.follow.enabled needs backup.enabled" -}}
  {{- end -}}
  {{- if and .enabled (not .location) (not .existingSecret) -}}
    {{- fail "backup.location is not set: give it as s3://bucket/prefix" -}}
  {{- end -}}
  {{- if and .enabled (not .existingSecret) (or .user (not (include "torc.passwordKey" $))) -}}
    {{- fail "the backup job has no password: set backup.user, and backup.existingSecret to a secret with TORC_PASSWORD" -}}
  {{- end -}}
{{- end -}}

{{- if hasKey .Values.podLabels "app.kubernetes.io/name" -}}
  {{- fail "podLabels cannot set app.kubernetes.io/name, which selects the ring's pods" -}}
{{- end -}}
{{- $variables := list -}}
{{- range include "torc.environment" . | fromYamlArray -}}
  {{- $variables = append $variables .name -}}
{{- end -}}
{{- $reserved := "^(port|peer-port|metrics-port|requirepass.*|users|daemonize|maxmemory|maxmemory-policy|replicas|autoscale|http-port|tls-port|tls-cluster)$" -}}
{{- range keys .Values.settings -}}
  {{- if or (regexMatch $reserved .) (has (print "TORC_" (upper . | replace "-" "_")) $variables) -}}
    {{- fail (print "settings." . " cannot be set, because the chart manages it: helm show values lists the value to use") -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{/* Rejects an installation that would leave members of an earlier one without a pod. */}}
{{- define "torc.checkKeptVolumes" -}}
{{- $claimed := include "torc.claimedPods" . | atoi -}}
{{- if gt $claimed (include "torc.replicas" . | atoi) -}}
  {{- fail (print "the volumes of a ring of " $claimed " nodes exist: set replicaCount=" $claimed ", or, if the last node was removed from the ring, delete the volume claim data-" (include "torc.name" .) "-" (sub $claimed 1)) -}}
{{- end -}}
{{- end -}}

{{/* Rejects a new ring with fewer nodes than replicas. An existing ring may have lowered its replication factor. */}}
{{- define "torc.checkNewRing" -}}
{{- $factor := include "torc.replicationFactor" . | atoi -}}
{{- $scales := .Values.autoscaling.enabled -}}
{{- $nodes := ternary .Values.autoscaling.minNodes .Values.replicaCount $scales | int -}}
{{- if and (lt $nodes $factor) (eq (include "torc.claimedPods" .) "0") -}}
  {{- fail (print (ternary "autoscaling.minNodes" "replicaCount" $scales) " (" $nodes ") must be at least replicationFactor (" $factor "), because each replica needs its own node") -}}
{{- end -}}
{{- end -}}

{{/* Rejects an upgrade that would harm the ring, or that Kubernetes would refuse. Takes the context and the StatefulSet. */}}
{{- define "torc.checkUpgrade" -}}
{{- $root := first . -}}
{{- $live := last . -}}
{{- $name := include "torc.name" $root -}}
{{- $kubectl := print "kubectl -n " $root.Release.Namespace -}}

{{- /* A node that has been removed is never ready again. Any other pod that is not ready is out of service already. */ -}}
{{- range reverse (untilStep (include "torc.replicas" $root | atoi) (int $live.spec.replicas) 1) -}}
  {{- $pod := print $name "-" . -}}
  {{- range dig "status" "conditions" list (lookup "v1" "Pod" $root.Release.Namespace $pod) -}}
    {{- if and (eq .type "Ready") (eq .status "True") -}}
      {{- fail (print "replicaCount=" $root.Values.replicaCount " would stop " $pod ", which is a member of the ring: set replicaCount=" $live.spec.replicas ", or first run " $kubectl " exec " $name "-0 -- torc remove " $pod " --yes") -}}
    {{- end -}}
  {{- end -}}
{{- end -}}

{{- $hasTls := false -}}
{{- $factor := "3" -}}
{{- range (first $live.spec.template.spec.containers).env -}}
  {{- $hasTls = or $hasTls (eq .name "TORC_TLS_CLUSTER") -}}
  {{- if eq .name "TORC_REPLICAS" -}}
    {{- $factor = .value -}}
  {{- end -}}
{{- end -}}
{{- if ne $factor (include "torc.replicationFactor" $root) -}}
  {{- fail (print "replicationFactor applies only to a new ring: leave it at " $factor ", and run " $kubectl " exec " $name "-0 -- torc replicas " (include "torc.replicationFactor" $root) " --yes") -}}
{{- end -}}
{{- if ne $hasTls $root.Values.tls.enabled -}}
  {{- fail "tls.enabled cannot change while the ring runs, because old and new pods would reject each other: uninstall the release, which keeps the data, and install it again" -}}
{{- end -}}

{{- $claim := (first $live.spec.volumeClaimTemplates).spec -}}
{{- $size := $claim.resources.requests.storage -}}
{{- with $root.Values.persistence -}}
  {{- if ne (include "torc.bytes" .size) (include "torc.bytes" $size) -}}
    {{- fail (print "persistence.size is " $size " in the StatefulSet, where Kubernetes cannot change it: enlarge each volume claim, run " $kubectl " delete statefulset " $name " --cascade=orphan, and repeat this command") -}}
  {{- end -}}
  {{- if ne .storageClass ($claim.storageClassName | default "") -}}
    {{- fail "persistence.storageClass cannot be changed for existing volumes: restore a backup into a new release" -}}
  {{- end -}}
{{- end -}}
{{- end -}}
