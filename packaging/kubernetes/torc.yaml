# Generated from packaging/helm by `npm run docs`. Edit a copy, or use the chart.
#
# A ring of three to nine nodes with TLS and users. It needs the secret `torc`: docs/operating/kubernetes.md.
# Build packaging/docker/Dockerfile, push it to your own registry, and replace the image name below.
#
#   kubectl apply -f torc.yaml
#   kubectl scale statefulset/torc --replicas=3    # only the first time
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: torc
spec:
  # Five replicas would tolerate two, but `torc replicas` can lower their number without Kubernetes knowing.
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: torc }
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: torc
---
# The autoscaler policy. It takes effect once TORC_AUTOSCALE points to it: docs/operating/autoscaling.md.
apiVersion: v1
kind: ConfigMap
metadata:
  name: torc-autoscale
data:
  policy.toml: |
    min-nodes = 3
    max-nodes = 9

    [provider]
    kind = "kubernetes"
    server = "https://kubernetes.default.svc"
    statefulset = "torc"
    volume-claim = "data"
    namespace-file = "/var/run/secrets/kubernetes.io/serviceaccount/namespace"
    token-file = "/var/run/secrets/kubernetes.io/serviceaccount/token"
    ca-file = "/var/run/secrets/kubernetes.io/serviceaccount/ca.crt"
---
# Permissions of the preStop hook and the autoscaler. They cannot delete the volumes of the three initial members.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: torc
rules:
  - apiGroups: [apps]
    resources: [statefulsets/scale]
    resourceNames: [torc]
    verbs: [get, update]
  - apiGroups: ['']
    resources: [persistentvolumeclaims]
    resourceNames:
      - data-torc-3
      - data-torc-4
      - data-torc-5
      - data-torc-6
      - data-torc-7
      - data-torc-8
    verbs: [delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: torc
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: torc }
subjects:
  - { kind: ServiceAccount, name: torc }
---
apiVersion: v1
kind: Service
metadata:
  name: torc-peers
spec:
  clusterIP: None
  # Members have to find each other before any of them is ready.
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: torc }
  ports:
    - { name: resp, port: 7379 }
    - { name: peers, port: 17379 }
    - { name: metrics, port: 9464 }
---
# The service for clients. Any node can serve any key.
apiVersion: v1
kind: Service
metadata:
  name: torc
spec:
  type: ClusterIP
  selector: { app.kubernetes.io/name: torc }
  ports:
    - { name: resp, port: 7379 }
    # The default port of Redis clients.
    - { name: redis, port: 6379, targetPort: resp }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: torc
spec:
  serviceName: torc-peers
  # `replicas` is omitted on purpose: applying this file again would reset the count and stop members.
  # Volumes are retained, so that scaling down by mistake does not delete data.
  persistentVolumeClaimRetentionPolicy: { whenScaled: Retain, whenDeleted: Retain }
  # A pod only becomes ready together with its peers, so the pods must start in parallel.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app.kubernetes.io/name: torc }
  template:
    metadata:
      labels:
        app.kubernetes.io/name: torc
    spec:
      # Limits how long the preStop hook waits for another member to return.
      terminationGracePeriodSeconds: 3600
      serviceAccountName: torc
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
      # DoNotSchedule would exclude machines without a zone, and could strand a pod whose volume is bound to one.
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app.kubernetes.io/name: torc }
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app.kubernetes.io/name: torc }
      containers:
        - name: torc
          image: registry.example.com/torc:0.7.0
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          env:
            - name: TORC_NODE
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - { name: DOMAIN, value: 'torc-peers.$(NAMESPACE).svc' }
            - { name: TORC_ADVERTISE, value: '$(TORC_NODE).$(DOMAIN)' }
            # The initial members. Later pods join them, so this list never changes.
            - name: TORC_PEERS
              value: torc-0=torc-0.$(DOMAIN):17379,torc-1=torc-1.$(DOMAIN):17379,torc-2=torc-2.$(DOMAIN):17379
            - { name: TORC_BOOTSTRAP, value: 'true' }
            - { name: TORC_JOIN_UNLISTED, value: 'true' }
            # Kubernetes copies this label from the pod's machine, from 1.35 on. Without it, the variable is empty and ignored.
            - name: TORC_ZONE
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } }
            - { name: TORC_ADMIT, value: added }
            # On an IPv6 cluster, use '::' for both addresses, and [::1] in the preStop hook.
            - { name: TORC_BIND, value: 0.0.0.0 }
            - { name: TORC_METRICS_BIND, value: 0.0.0.0 }
            # Use a subdirectory, because the mount point is owned by root and may contain lost+found.
            - { name: TORC_DATA, value: /data/torc }
            - { name: TORC_MEMORY, value: 1gb }
            - { name: TORC_ACLFILE, value: /etc/torc/users.acl }
            - { name: TORC_TLS_PORT, value: '7379' }
            - { name: TORC_TLS_CLUSTER, value: 'true' }
            - { name: TORC_TLS_AUTH_CLIENTS, value: 'no' }
            - { name: TORC_TLS_CERT_FILE, value: '/etc/torc/$(TORC_NODE).crt' }
            - { name: TORC_TLS_KEY_FILE, value: '/etc/torc/$(TORC_NODE).key' }
            # The CA for ring members. If you use client certificates, give them a separate CA in TORC_TLS_CA_CERT_FILE.
            - { name: TORC_TLS_CLUSTER_CA_CERT_FILE, value: /etc/torc/ca.crt }
            # These let `kubectl exec` run commands such as `torc status`.
            - { name: TORC_URL, value: 'rediss://$(TORC_ADVERTISE):7379' }
            - { name: TORC_TLS_CA, value: /etc/torc/ca.crt }
          ports:
            - { name: resp, containerPort: 7379 }
            - { name: peers, containerPort: 17379 }
            - { name: metrics, containerPort: 9464 }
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
                      const path = `/apis/apps/v1/namespaces/${read('namespace')}/statefulsets/torc/scale`;
                      const headers = { authorization: `Bearer ${read('token')}` };
                      const options = { headers, ca: read('ca.crt'), signal: AbortSignal.timeout(10_000) };
                      const answer = await get(https, `https://kubernetes.default.svc${path}`, options);
                      return [401, 404].includes(answer.resume().statusCode);
                    };

                    for (;;) {
                      try {
                        const signal = AbortSignal.timeout(30_000);
                        const answer = await get(http, 'http://127.0.0.1:9464/can-stop', { signal });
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
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: "1"
              memory: 2Gi
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: secrets, mountPath: /etc/torc, readOnly: true }
            - { name: policy, mountPath: /etc/torc-autoscale, readOnly: true }
      volumes:
        - name: secrets
          # 288 is file mode 0440 in decimal.
          secret: { secretName: torc, defaultMode: 288 }
        - name: policy
          configMap: { name: torc-autoscale }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 20Gi }
