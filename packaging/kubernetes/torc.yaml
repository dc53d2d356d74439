# A ring of three with TLS and users. It needs the secret `torc`: docs/operating/services.md.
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
# For clients: any node answers for any key.
apiVersion: v1
kind: Service
metadata:
  name: torc
spec:
  selector: { app.kubernetes.io/name: torc }
  ports:
    - { name: resp, port: 7379 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: torc
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: torc }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: torc
spec:
  serviceName: torc-peers
  # The founders, as TORC_PEERS names them.
  replicas: 3
  # No node is ready alone, so none may wait for another.
  podManagementPolicy: Parallel
  # In an update, a node gets time to catch up before the next one stops.
  minReadySeconds: 30
  selector:
    matchLabels: { app.kubernetes.io/name: torc }
  template:
    metadata:
      labels: { app.kubernetes.io/name: torc }
    spec:
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app.kubernetes.io/name: torc }
      containers:
        - name: torc
          # Build packaging/docker/Dockerfile, and push it to a registry of yours.
          image: registry.example.com/torc:0.1.0
          env:
            - name: TORC_NODE
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - { name: DOMAIN, value: 'torc-peers.$(NAMESPACE).svc' }
            - name: TORC_PEERS
              value: torc-0=torc-0.$(DOMAIN):17379,torc-1=torc-1.$(DOMAIN):17379,torc-2=torc-2.$(DOMAIN):17379
            - { name: TORC_BOOTSTRAP, value: 'true' }
            # On a cluster with IPv6: '::' for both.
            - { name: TORC_BIND, value: 0.0.0.0 }
            - { name: TORC_METRICS_BIND, value: 0.0.0.0 }
            # Below the volume's root, which belongs to root and may hold lost+found.
            - { name: TORC_DATA, value: /data/torc }
            - { name: TORC_MEMORY, value: 1gb }
            - { name: TORC_ACLFILE, value: /etc/torc/users.acl }
            - { name: TORC_TLS_PORT, value: '7379' }
            - { name: TORC_TLS_CLUSTER, value: 'true' }
            - { name: TORC_TLS_AUTH_CLIENTS, value: 'no' }
            - { name: TORC_TLS_CERT_FILE, value: '/etc/torc/$(TORC_NODE).crt' }
            - { name: TORC_TLS_KEY_FILE, value: '/etc/torc/$(TORC_NODE).key' }
            # The ring's own authority. Client certificates, if you use them, come from another: TORC_TLS_CA_CERT_FILE.
            - { name: TORC_TLS_CLUSTER_CA_CERT_FILE, value: /etc/torc/ca.crt }
            - { name: TORC_ADMIT, value: added }
          ports:
            - { name: resp, containerPort: 7379 }
            - { name: peers, containerPort: 17379 }
            - { name: metrics, containerPort: 9464 }
          # A start that replays a long log answers no probe for minutes.
          startupProbe:
            httpGet: { path: /health, port: metrics }
            periodSeconds: 5
            failureThreshold: 120
          livenessProbe:
            httpGet: { path: /health, port: metrics }
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /ready, port: metrics }
            periodSeconds: 5
            timeoutSeconds: 5
          # TORC_MEMORY, and room for the runtime and for clients.
          resources:
            requests: { cpu: '1', memory: 2Gi }
            limits: { memory: 2Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: secrets, mountPath: /etc/torc, readOnly: true }
      volumes:
        - name: secrets
          # 288 is 0440.
          secret: { secretName: torc, defaultMode: 288 }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 20Gi }
