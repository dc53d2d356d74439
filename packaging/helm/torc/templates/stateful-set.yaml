{{- include "torc.restoreDefaults" . -}}
{{- $name := include "torc.name" . -}}
{{- include "torc.checkValues" . -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
  {{- include "torc.checkUpgrade" (list $ .) -}}
{{- else -}}
  {{- include "torc.checkKeptVolumes" . -}}
  {{- include "torc.checkNewRing" . -}}
{{- end -}}

{{- $hasAuthVolume := ne (include "torc.authSecret" .) (include "torc.peerSecret" .) -}}
{{- $hasPolicy := or .Values.autoscaling.enabled .Values.plainManifest -}}

{{- /* Nodes read their users and files at startup, so a change must replace the pods. */ -}}
{{- $annotations := deepCopy .Values.podAnnotations -}}
{{- if not .Values.auth.existingSecret -}}
  {{- $_ := set $annotations "torc/auth-revision" (include "torc.authRevision" .) -}}
{{- end -}}
{{- if .Values.autoscaling.enabled -}}
  {{- $_ := set $annotations "torc/policy-checksum" (include "torc.policyFile" . | sha256sum) -}}
{{- end -}}
{{- /*
The settings are a file, because a node ignores unknown environment variables. It comes from an annotation, so that a
mistake reaches only the first pod of the rollout. A ConfigMap would also stop every old pod that restarts.
*/ -}}
{{- with .Values.settings -}}
  {{- $_ := set $annotations "torc/settings" (include "torc.toml" . | trim) -}}
{{- end -}}
{{- if .Values.metrics.annotations -}}
  {{- $_ := merge $annotations (dict "prometheus.io/scrape" "true" "prometheus.io/port" "9464") -}}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "torc.metadata" (list . "") | nindent 2 }}
spec:
  serviceName: {{ $name }}-peers
  {{- if .Values.plainManifest }}
  # `replicas` is omitted on purpose: applying this file again would reset the count and stop members.
  {{- else }}
  replicas: {{ include "torc.replicas" . }}
  {{- end }}
  # Volumes are retained, so that scaling down by mistake does not delete data.
  persistentVolumeClaimRetentionPolicy: { whenScaled: Retain, whenDeleted: Retain }
  # A pod only becomes ready together with its peers, so the pods must start in parallel.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{ include "torc.selector" . }}
  template:
    metadata:
      labels:
        {{- merge (include "torc.selector" . | fromYaml) .Values.podLabels | toYaml | nindent 8 }}
      {{- with $annotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      # Limits how long the preStop hook waits for another member to return.
      terminationGracePeriodSeconds: 3600
      serviceAccountName: {{ $name }}
      {{- include "torc.pod" . | nindent 6 }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ quote . }}
      {{- end }}
      {{- if .Values.topologySpreadConstraints }}
      topologySpreadConstraints:
        {{- toYaml .Values.topologySpreadConstraints | nindent 8 }}
      {{- else if .Values.zoneAware }}
      # DoNotSchedule would exclude machines without a zone, and could strand a pod whose volume is bound to one.
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{ include "torc.selector" . }}
      {{- end }}
      affinity:
        {{- with .Values.nodeAffinity }}
        nodeAffinity:
          {{- toYaml . | nindent 10 }}
        {{- end }}
        podAntiAffinity:
          {{- if eq .Values.podAntiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{ include "torc.selector" . }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{ include "torc.selector" . }}
          {{- end }}
      containers:
        - name: torc
          {{- include "torc.container" . | nindent 10 }}
          env:
            {{- include "torc.environment" . | nindent 12 }}
          ports:
            - { name: resp, containerPort: 7379 }
            - { name: peers, containerPort: 17379 }
            - { name: metrics, containerPort: 9464 }
            {{- if .Values.http.enabled }}
            - { name: http, containerPort: 8080 }
            {{- end }}
          # A rollout or a drain continues only when the new pod has caught up. Rebuilding a volume can take hours,
          # and a restart would not help, so the threshold is a week.
          startupProbe:
            httpGet: { path: /caught-up, port: metrics }
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 120960
          livenessProbe:
            httpGet: { path: /health, port: metrics }
            timeoutSeconds: 5
            failureThreshold: 6
            terminationGracePeriodSeconds: 60
          # /ready returns 200 even without a majority, so the last node is not removed from the Service.
          readinessProbe:
            httpGet: { path: /ready, port: metrics }
            periodSeconds: 5
            timeoutSeconds: 5
          # A rollout deletes its first pod even while another is down. This hook keeps the node running until every
          # partition has a majority without it. It ends early only if nothing listens on the port, or if the whole
          # ring has been deleted. A request that fails in another way says nothing about the ring, and is repeated.
          lifecycle:
            preStop:
              exec:
                command:
                  - node
                  - --input-type=module
                  - --eval
                  - |
                    import { readFileSync } from 'node:fs';
                    import http from 'node:http';
                    import https from 'node:https';
                    import { text } from 'node:stream/consumers';

                    // `agent: false` bypasses the proxy that NODE_USE_ENV_PROXY would apply.
                    const get = (client, url, options) => new Promise((resolve, reject) => {
                      client.get(url, { ...options, agent: false }, resolve).on('error', reject);
                    });

                    // 404: the StatefulSet is gone. 401: so is the service account.
                    const isRingDeleted = async () => {
                      const read = (name) => readFileSync(`/var/run/secrets/kubernetes.io/serviceaccount/${name}`, 'utf8');
                      const path = `/apis/apps/v1/namespaces/${read('namespace')}/statefulsets/{{ $name }}/scale`;
                      const headers = { authorization: `Bearer ${read('token')}` };
                      const options = { headers, ca: read('ca.crt'), signal: AbortSignal.timeout(10_000) };
                      const answer = await get(https, `https://kubernetes.default.svc${path}`, options);
                      return [401, 404].includes(answer.resume().statusCode);
                    };

                    for (;;) {
                      try {
                        const signal = AbortSignal.timeout(30_000);
                        const answer = await get(http, 'http://{{ ternary "[::1]" "127.0.0.1" .Values.ipv6 }}:9464/can-stop', { signal });
                        const reason = await text(answer);
                        if (answer.statusCode === 200) break;
                        console.log(reason);
                      } catch (error) {
                        if (error.code === 'ECONNREFUSED') break;
                        console.log(`no answer from the node: ${error.cause ?? error}`);
                      }
                      if (await isRingDeleted().catch((error) => console.log(`no answer from Kubernetes: ${error}`))) break;
                      await new Promise((resolve) => setTimeout(resolve, 2000));
                    }
          # TORC_MEMORY, plus headroom for the Node.js runtime, client buffers and scripts.
          {{- with include "torc.memoryWarning" . }}
          # {{ . }}
          {{- end }}
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: secrets, mountPath: /etc/torc, readOnly: true }
            {{- if $hasAuthVolume }}
            - { name: auth, mountPath: /etc/torc-auth, readOnly: true }
            {{- end }}
            {{- if $hasPolicy }}
            - { name: policy, mountPath: /etc/torc-autoscale, readOnly: true }
            {{- end }}
            {{- if .Values.settings }}
            - { name: settings, mountPath: /etc/torc-settings, readOnly: true }
            {{- end }}
      volumes:
        - name: secrets
          # 288 is file mode 0440 in decimal.
          secret: { secretName: {{ include "torc.peerSecret" . | toYaml }}, defaultMode: 288 }
        {{- if $hasAuthVolume }}
        - name: auth
          secret: { secretName: {{ include "torc.authSecret" . | toYaml }}, defaultMode: 288 }
        {{- end }}
        {{- if $hasPolicy }}
        - name: policy
          configMap: { name: {{ $name }}-autoscale }
        {{- end }}
        {{- if .Values.settings }}
        - name: settings
          downwardAPI:
            items:
              - { path: torc.toml, fieldRef: { fieldPath: "metadata.annotations['torc/settings']" } }
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: { storage: {{ .Values.persistence.size }} }
