/** Values of the Helm chart that several tests use. */

/** The only value without a default. */
export const IMAGE: object = { image: { repository: 'registry.example.com:5000/torc' } };

export const ALL_FEATURES: object = {
  ...IMAGE,
  imagePullSecrets: [{ name: 'registry' }],
  persistence: { size: '1Ti', storageClass: 'fast' },
  cache: { maxmemory: '1.5gb', policy: 'allkeys-lfu' },
  auth: { password: 'it\'s "odd": yes', acl: 'user app on >secret ~app:* +@all\n' },
  tls: { enabled: true, extraHosts: ['cache.example.com'] },
  backup: { enabled: true, location: 's3://bucket/torc', region: 'eu-west-1', timeZone: 'Europe/Dublin' },
  metrics: { annotations: true, serviceMonitor: { enabled: true, labels: { release: 'prometheus' } } },
  autoscaling: { enabled: true, maxNodes: 4, policy: { every: '30s', grow: { disk: '60%', commands: 2_000_000 } } },
  http: { enabled: true, extraHosts: ['torc.example.com'] },
  settings: { 'max-connections': 2000, 'cluster-enabled': false, 'upper-share': 0.5, salvage: false, reserve: 4e9 },
  service: { type: 'LoadBalancer', annotations: { 'example.com/internal': 'true' } },
  ipv6: true,
  podAntiAffinity: 'preferred',
  nodeAffinity: {
    requiredDuringSchedulingIgnoredDuringExecution: {
      nodeSelectorTerms: [{ matchExpressions: [{ key: 'ssd', operator: 'Exists' }] }],
    },
  },
  nodeSelector: { pool: 'data' },
  tolerations: [{ key: 'data', operator: 'Exists' }],
  topologySpreadConstraints: [
    { maxSkew: 1, topologyKey: 'topology.kubernetes.io/zone', whenUnsatisfiable: 'DoNotSchedule' },
  ],
  priorityClassName: 'high',
  podAnnotations: { team: 'shop' },
  podLabels: { tier: 'data' },
};
