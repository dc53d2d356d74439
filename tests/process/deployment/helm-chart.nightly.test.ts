/**
 * Renders the Helm chart with the real `helm`. What depends on a cluster's state, such as upgrades, is tested by
 * `tools/kubernetes`.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { describe, test } from 'node:test';
import { promisify } from 'node:util';
import { EVICTION_POLICIES } from '@torc/node/eviction/budget';
import { parse, parseAllDocuments } from 'yaml';
import { CHART, helmMissing, helmOffline } from '../../../tools/kubernetes/chart.ts';
import { generateManifests } from '../../../tools/kubernetes/manifests.ts';
import { annotationFiles, environmentOf, type Pod, TORC_NODE_ARGS } from '../../../tools/kubernetes/pod.ts';
import { root } from '../../../tools/root.ts';
import { ALL_FEATURES, IMAGE } from './chart-values.ts';

const ENTRY_POINT = join(root, 'packaging/docker/entrypoint.sh');

type Strings = Readonly<Record<string, string>>;
type Values = Readonly<Record<string, unknown>>;

interface PodTemplate {
  readonly metadata: { readonly labels: Strings; readonly annotations?: Strings };
  readonly spec: Pod['spec'] & { readonly topologySpreadConstraints?: readonly object[] };
}

interface Resource {
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly annotations?: Strings };
  readonly data?: Strings;
  readonly rules?: readonly { readonly verbs: readonly string[]; readonly resourceNames: readonly string[] }[];
  readonly spec: {
    readonly replicas?: number;
    readonly ports?: readonly object[];
    readonly trafficDistribution?: string;
    readonly selector?: { readonly matchLabels?: Strings };
    readonly template: PodTemplate;
    readonly jobTemplate: { readonly spec: { readonly template: PodTemplate } };
  };
}

async function render(values: object = {}, release = 'torc'): Promise<Resource[]> {
  const text = await helmOffline(['template', release, CHART, '--namespace=shop'], { ...IMAGE, ...values });
  return parseAllDocuments(text).flatMap((one) => (one.toJS() as Resource | null) ?? []);
}

function find(resources: readonly Resource[], kind: string, name = 'torc'): Resource {
  return resources.find((one) => one.kind === kind && one.metadata.name === name) ?? assert.fail(`no ${kind} ${name}`);
}

/** Runs `torc start --print-config` through the image's entry point, with the first pod's files and environment. */
async function settingsOfFirstPod(resources: readonly Resource[], zone = ''): Promise<string> {
  const { metadata, spec } = find(resources, 'StatefulSet').spec.template;
  const { containers, volumes } = spec;
  const folder = mkdtempSync(join(tmpdir(), 'torc-chart-'));
  const localized = (text: string): string => text.replaceAll(/(?<=^|")\/(etc|data|var)\//g, `${folder}$&`);
  const mount = (path: string, files: Strings = {}, decode = localized): void => {
    mkdirSync(folder + path, { recursive: true });
    for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, path, name), decode(text));
  };
  try {
    mount('/var/run/secrets/kubernetes.io/serviceaccount', { namespace: 'shop', token: '', 'ca.crt': '' });
    for (const { name, mountPath } of containers[0].volumeMounts) {
      const volume = volumes.find((one) => one.name === name) ?? { name };
      const { secret, configMap } = volume;
      if (secret !== undefined) mount(mountPath, find(resources, 'Secret', secret.secretName).data, atob);
      else if (configMap !== undefined) mount(mountPath, find(resources, 'ConfigMap', configMap.name).data);
      else mount(mountPath, annotationFiles(volume, metadata));
    }
    const variables = environmentOf(containers[0], { name: 'torc-0', namespace: 'shop', zone });
    const env = Object.fromEntries(Object.entries(variables).map(([name, value]) => [name, localized(value)]));
    const program = `#!/bin/sh\nexec ${[process.execPath, ...TORC_NODE_ARGS].map((word) => `'${word}'`).join(' ')} "$@"\n`;
    writeFileSync(join(folder, 'torc'), program, { mode: 0o755 });
    const start = (flag: string): Promise<{ readonly stdout: string }> =>
      promisify(execFile)('/bin/sh', [ENTRY_POINT, 'start', '--metrics-port=9464', flag], {
        env: { ...env, PATH: folder },
      });
    await start('--config-check');
    return (await start('--print-config')).stdout;
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** Adds the other names in `defaults` to `given`, as null. Maps are entered for `depth` levels, and null below. */
function withNulls(given: Values, defaults: Values, depth: number): Values {
  const entries = Object.entries(defaults).map(([name, value]): [string, unknown] => {
    const isEntered = value?.constructor === Object && depth > 0 && given[name] !== null;
    return [
      name,
      isEntered ? withNulls((given[name] ?? {}) as Values, value as Values, depth - 1) : (given[name] ?? null),
    ];
  });
  return { ...given, ...Object.fromEntries(entries) };
}

const MISTAKES: readonly (readonly [values: object, message: RegExp])[] = [
  [{ image: { repository: '' } }, /image\.repository is not set: build packaging\/docker\/Dockerfile/],
  [{ image: { repository: 'registry.example.com:5000/torc:0.3.0' } }, /image.repository.*[Dd]oes not match/],
  [{ replicas: 5 }, /[Aa]dditional propert.*replicas/],
  [{ tls: { enable: true } }, /tls.*[Aa]dditional propert.*enable/],
  [{ replicaCount: 1 }, /replicaCount.* 3/],
  [{ replicationFactor: 5 }, /replicaCount \(3\) must be at least replicationFactor \(5\)/],
  [{ replicationFactor: 5, autoscaling: { enabled: true } }, /autoscaling\.minNodes \(3\) must be at least/],
  [{ replicationFactor: 'east=3' }, /\("east=3"\) must be an unquoted number: all pods are in one data centre/],
  [{ settings: { replicas: 5 } }, /settings\.replicas cannot be set/],
  [{ persistence: { size: '20GB' } }, /persistence.size.*Gi/],
  [{ memory: '4gb' }, /memory \(4gb\) must be below resources\.limits\.memory \(2Gi\)/],
  [{ cache: { policy: 'lru' } }, /cache.policy.*allkeys-lru/],
  [{ cache: { maxmemory: '20gb' } }, /cache\.maxmemory \(20gb\) must be below persistence\.size \(20Gi\)/],
  [{ cache: { maxmemory: '1.125gb' } }, /cache.maxmemory.*[Dd]oes not match/],
  [{ fullnameOverride: 'x'.repeat(41) }, /at most 40 letters/],
  [{ auth: { password: 'p', existingSecret: 's' } }, /no effect with auth\.existingSecret/],
  [{ auth: { existingSecret: 's', passwordKey: '' } }, /needs auth\.passwordKey or auth\.aclKey/],
  [{ tls: { existingSecret: 's' } }, /set tls\.enabled=true/],
  [{ settings: { reserve: null } }, /settings.reserve.*null/],
  [{ image: null }, /image\.repository is not set/],
  [{ auth: { password: 123 } }, /auth.password.*string/],
  [{ image: { repository: 'torc', tag: 0.4 } }, /image.tag.*string/],
  [{ fullnameOverride: 'no' }, /cannot be named no/],
  [{ tls: { enabled: true, extraHosts: ['cache.example.com:6379'] } }, /tls.extraHosts.*[Dd]oes not match/s],
  [{ http: { extraHosts: ['192.0.2.7:8080'] } }, /http.extraHosts.*[Dd]oes not match/s],
  [{ autoscaling: { minNodes: 12 } }, /maxNodes \(9\) must be at least autoscaling\.minNodes \(12\)/],
  [{ autoscaling: { policy: { grow: { disk: '70' } } } }, /grow.disk.*%/],
  [{ backup: { follow: { enabled: true } } }, /needs backup\.enabled/],
  [{ backup: { enabled: true } }, /backup\.location is not set/],
  [{ backup: { enabled: true, location: 'bucket' } }, /backup.location.*s3:/],
  [{ backup: { enabled: true, location: 's3://b', user: 'backup' } }, /the backup job has no password/],
  [{ settings: { data: '/tmp' } }, /settings\.data cannot be set/],
  [{ settings: { port: 6379 } }, /settings\.port cannot be set/],
  [{ settings: { users: 'user app on >secret' } }, /settings\.users cannot be set/],
  [{ settings: { daemonize: true } }, /settings\.daemonize cannot be set/],
  [{ podLabels: { 'app.kubernetes.io/name': 'x' } }, /podLabels cannot set/],
];

describe('the Helm chart', { skip: helmMissing }, () => {
  test('generates the files in packaging/kubernetes', async () => {
    const folder = join(root, 'packaging/kubernetes');
    const files = await generateManifests();
    for (const [name, text] of Object.entries(files)) {
      if (process.env['TORC_WRITE_PAGES'] === '1') writeFileSync(join(folder, name), text);
      assert.equal(readFileSync(join(folder, name), 'utf8'), text, `${name} is out of date: npm run docs`);
    }
    assert.deepEqual(readdirSync(folder).toSorted(), Object.keys(files).toSorted());
  });

  test('passes helm lint', async () => {
    for (const values of [IMAGE, ALL_FEATURES]) {
      assert.match(await helmOffline(['lint', '--strict', CHART], values), / 0 chart\(s\) failed/);
    }
  });

  test('warns of a memory budget that does not fit the limit, in the manifest and in the notes', async () => {
    for (const [memory, count] of [
      ['312mb', 0],
      ['313mb', 2],
    ] as const) {
      const values = { ...IMAGE, memory, resources: { requests: { memory: '512Mi' }, limits: { memory: '512Mi' } } };
      const text = await helmOffline(['install', 'torc', CHART, '--dry-run=client'], values);
      assert.equal([...text.matchAll(/WARNING: memory \(\w+\) does not fit .*512Mi/g)].length, count);
    }
  });

  test('rejects mistakes with a message that names the value', async () => {
    for (const [values, message] of MISTAKES) {
      await assert.rejects(render(values), { stderr: message }, JSON.stringify(values));
    }
  });

  test('has three nodes with a random password by default, and serves the port of Redis', async () => {
    const [first, second] = await Promise.all([render(), render()]);
    assert.equal(find(first, 'StatefulSet').spec.replicas, 3);
    assert.deepEqual(find(first, 'Service').spec.ports, [
      { name: 'resp', port: 7379 },
      { name: 'redis', port: 6379, targetPort: 'resp' },
    ]);
    for (const name of ['torc-auth', 'torc-peers']) {
      assert.notDeepEqual(find(first, 'Secret', name).data, find(second, 'Secret', name).data);
    }
    assert.match(await settingsOfFirstPod(first), /^requirepass-file = .*^peer-secret-file = /ms);
  });

  test('passes an empty auth.acl to the nodes, so that they delete the users that it had', async () => {
    assert.match(await settingsOfFirstPod(await render({ auth: { acl: '' } })), /^aclfile = .*users\.acl/m);
  });

  test('configures a node that accepts its settings, with every feature on', async () => {
    const resources = await render(ALL_FEATURES);
    const settings = await settingsOfFirstPod(resources);
    for (const line of [
      'max-connections = 2000',
      'cluster-enabled = "no"',
      'tls-cluster = true',
      'http-port = 8080',
      'aclfile = ',
      'autoscale = ',
    ]) {
      assert.match(settings, new RegExp(`^${line}`, 'm'));
    }
    assert.match(settings, /^maxmemory = "(1536mb|1\.5gb)".*^maxmemory-policy = "allkeys-lfu"/ms);
    const certificate = new X509Certificate(atob(find(resources, 'Secret', 'torc-tls').data?.['torc-3.crt'] ?? ''));
    for (const host of ['torc', 'torc.shop.svc.cluster.local', 'torc-3.torc-peers.shop.svc', 'cache.example.com']) {
      assert.equal(certificate.checkHost(host), host);
    }
    for (const { kind, metadata } of resources) {
      if (kind === 'Secret') assert.equal(metadata.annotations?.['helm.sh/resource-policy'], 'keep');
    }
  });

  test('issues certificates that are valid for IP addresses among the extra hosts', async () => {
    const addresses = ['192.0.2.7', '2001:db8::7'];
    const feature = { enabled: true, extraHosts: [...addresses, '192.0.2.7.example.com'] };
    const resources = await render({ tls: feature, http: feature });
    const certificate = new X509Certificate(atob(find(resources, 'Secret', 'torc-tls').data?.['torc-0.crt'] ?? ''));
    for (const address of [...addresses, '127.0.0.1']) assert.equal(certificate.checkIP(address), address);
    assert.ok(certificate.checkHost('192.0.2.7.example.com'));
    assert.match(await settingsOfFirstPod(resources), /^http-hosts = .*2001:db8::7/m);
  });

  test('uses the default for a name without a value', async () => {
    const all = parse(readFileSync(join(CHART, 'values.yaml'), 'utf8')) as Values;
    const { resources: _, podSecurityContext: __, zoneAware: ___, ...defaults } = all;
    const image = { repository: 'torc', pullPolicy: null };
    const base = { image, memory: null, podAntiAffinity: null };
    const features = {
      ...base,
      backup: { enabled: true, location: 's3://b', resources: null },
      metrics: { serviceMonitor: { enabled: true, interval: null } },
      autoscaling: { enabled: true },
      http: { enabled: true },
      resources: null,
    };
    const textOf = async (values: object): Promise<string> =>
      JSON.stringify(await render(values), undefined, 1).replaceAll(/"(password|peer-secret)": ".{56,}"/g, 'random');
    for (const given of [base as Values, features]) {
      const expected = await textOf(given);
      for (const depth of [0, 1, 2]) assert.equal(await textOf(withNulls(given, defaults, depth)), expected);
    }
  });

  test('lets null relax the anti-affinity, and leave the memory, pull policy and scrape interval unset', async () => {
    const values = {
      image: { repository: 'torc', pullPolicy: null },
      memory: null,
      resources: { requests: { memory: '1Gi' }, limits: { memory: '1Gi' } },
      metrics: { serviceMonitor: { enabled: true, interval: null } },
      podAntiAffinity: null,
    };
    const text = JSON.stringify(await render(values));
    assert.match(text, /"podAntiAffinity":{"preferred/);
    assert.doesNotMatch(text, /null|"TORC_MEMORY"|imagePullPolicy|"interval"/);
  });

  test("lets null remove the resources, a field of the security context, or a secret's key", async () => {
    for (const keys of [{ aclKey: null }, { aclKey: 'acl', passwordKey: null }]) {
      const auth = { existingSecret: 'users', ...keys };
      const text = JSON.stringify(await render({ auth, resources: null, podSecurityContext: { runAsUser: null } }));
      assert.doesNotMatch(text, /null|runAsUser|limits/);
      assert.equal(text.match(/TORC_ACLFILE|TORC_REQUIREPASS_FILE/g)?.length, 1);
    }
  });

  test('keeps the names of secrets strings, even if they look like numbers', async () => {
    const auth = { existingSecret: '2027', existingPeerSecret: '2028' };
    const resources = await render({ auth, backup: { enabled: true, existingSecret: '2029' } });
    assert.doesNotMatch(JSON.stringify(resources), /:202\d/);
  });

  test('spreads the pods over zones, and passes the zone and the replication factor to each node', async () => {
    const resources = await render({ replicaCount: 6, replicationFactor: 5 });
    assert.match(await settingsOfFirstPod(resources, 'eu-west-1a'), /^replicas = 5.*^zone = "eu-west-1a"/ms);
    const { selector, template } = find(resources, 'StatefulSet').spec;
    assert.deepEqual(template.spec.topologySpreadConstraints, [
      {
        topologyKey: 'topology.kubernetes.io/zone',
        maxSkew: 1,
        whenUnsatisfiable: 'ScheduleAnyway',
        labelSelector: selector,
      },
    ]);
  });

  test('lets new pods and the autoscaler shard only the databases in mayShard', async () => {
    for (const [mayShard, list] of [
      [[], 'none'],
      [[0], '0'],
      [[0, 2], '0,2'],
    ] as const) {
      const values = { mayShard, autoscaling: { enabled: true } };
      const resources = await render(values);
      const policy = find(resources, 'ConfigMap', 'torc-autoscale').data?.['policy.toml'] ?? '';
      assert.equal(/^may-shard = "(.*)"$/m.exec(policy)?.[1] ?? 'none', list);
      assert.equal(/TORC_MAY_SHARD","value":"(.*?)"/.exec(JSON.stringify(resources))?.[1] ?? 'none', list);
      const notes = await helmOffline(['install', 'torc', CHART, '--dry-run=client'], { ...IMAGE, ...values });
      assert.equal(notes.includes('torc db shard 0'), list === 'none');
    }
  });

  test("sets trafficDistribution on request, and only for the clients' Service", async () => {
    assert.doesNotMatch(JSON.stringify(await render()), /trafficDistribution/);
    const resources = await render({ service: { trafficDistribution: 'PreferSameZone' } });
    assert.equal(find(resources, 'Service').spec.trafficDistribution, 'PreferSameZone');
    assert.equal(find(resources, 'Service', 'torc-peers').spec.trafficDistribution, undefined);
    await assert.rejects(render({ service: { trafficDistribution: 'zone' } }), /trafficDistribution/);
  });

  test("renders the values of release 0.3, and keeps the user's own spread constraints", async () => {
    const reused = await render({ replicationFactor: null, zoneAware: null });
    assert.doesNotMatch(JSON.stringify(reused), /TORC_REPLICAS|TORC_ZONE|topologySpread/);
    const topologySpreadConstraints = [{ topologyKey: 'room', maxSkew: 2, whenUnsatisfiable: 'DoNotSchedule' }];
    const { spec } = find(await render({ topologySpreadConstraints }), 'StatefulSet').spec.template;
    assert.deepEqual(spec.topologySpreadConstraints, topologySpreadConstraints);
  });

  test('refuses an upgrade that changes replicationFactor', async (context) => {
    const chart = mkdtempSync(join(tmpdir(), 'torc-chart-'));
    context.after(() => rmSync(chart, { recursive: true }));
    cpSync(CHART, chart, { recursive: true });
    const check = '{{ include "torc.checkUpgrade" (list . (.Files.Get "live.json" | fromJson)) }}';
    writeFileSync(join(chart, 'templates/upgrade.yaml'), check);
    const values = (replicationFactor: number): object => ({ ...IMAGE, replicaCount: 5, replicationFactor });
    for (const factor of [3, 5]) {
      writeFileSync(join(chart, 'live.json'), JSON.stringify(find(await render(values(factor)), 'StatefulSet')));
      await helmOffline(['template', 'torc', chart], values(factor));
      const stderr = new RegExp(`leave it at ${factor}, and run .* torc replicas 4`);
      await assert.rejects(helmOffline(['template', 'torc', chart], values(4)), { stderr });
    }
  });

  test('offers every eviction policy', () => {
    const { properties } = JSON.parse(readFileSync(join(CHART, 'values.schema.json'), 'utf8')) as {
      readonly properties: { readonly cache: { readonly properties: { readonly policy: object } } };
    };
    assert.deepEqual(properties.cache.properties.policy, { enum: EVICTION_POLICIES });
  });

  test('renders the same text each time if all secrets are supplied', async () => {
    const values = { auth: { existingSecret: 'users', existingPeerSecret: 'peers' } };
    const resources = await render(values);
    assert.deepEqual(await render(values), resources);
    assert.ok(resources.every(({ kind }) => kind !== 'Secret'));
  });

  test('replaces the pods when the settings or the policy change, but not when the size does', async () => {
    const podOf = async (values: object): Promise<PodTemplate> =>
      find(await render(values), 'StatefulSet').spec.template;
    assert.deepEqual(await podOf({ replicaCount: 5 }), await podOf({}));
    assert.notDeepEqual(await podOf({ settings: { reserve: '1gb' } }), await podOf({ settings: { reserve: '2gb' } }));
    const scaling = (maxNodes: number): object => ({ autoscaling: { enabled: true, maxNodes } });
    assert.notDeepEqual(await podOf(scaling(4)), await podOf(scaling(5)));
  });

  test('lets pods scale the ring only with autoscaling, and never delete the volumes of the initial members', async () => {
    const rightsOf = async (autoscaling: object): Promise<string[] | undefined> =>
      find(await render({ autoscaling }), 'Role').rules?.map((rule) =>
        [...rule.verbs, ...rule.resourceNames].join(' '),
      );
    assert.deepEqual(await rightsOf({}), ['get torc']);
    assert.deepEqual(await rightsOf({ enabled: true, maxNodes: 3 }), ['get update torc']);
    assert.deepEqual(await rightsOf({ enabled: true, maxNodes: 4 }), ['get update torc', 'delete data-torc-3']);
  });

  test('gives two releases in one namespace separate names and selectors', async () => {
    const values = { ...ALL_FEATURES, tls: { enabled: false } };
    const [ours, theirs] = await Promise.all([render(values), render(values, 'cache')]);
    const names = [...ours, ...theirs].map(({ kind, metadata }) => `${kind}/${metadata.name}`);
    assert.equal(new Set(names).size, names.length);
    const selectors = ours.flatMap(({ spec }) => (spec?.selector ? [spec.selector.matchLabels ?? spec.selector] : []));
    const matching = ({ metadata: { labels } }: PodTemplate): number =>
      selectors.filter((selector) => Object.entries(selector).every(([key, value]) => labels[key] === value)).length;
    assert.equal(matching(find(ours, 'StatefulSet').spec.template), 5);
    assert.equal(matching(find(theirs, 'StatefulSet', 'cache-torc').spec.template), 0);
    assert.equal(matching(find(ours, 'CronJob', 'torc-backup').spec.jobTemplate.spec.template), 0);
  });

  test('gives the backup job a role without any key, or the variables of a secret', async () => {
    const backup = { enabled: true, location: 's3://bucket/torc' };
    const jobOf = (resources: readonly Resource[]): Pod['spec'] =>
      find(resources, 'CronJob', 'torc-backup').spec.jobTemplate.spec.template.spec;
    const namesOf = ({ containers }: Pod['spec']): string[] => containers[0].env.map(({ name }) => name);

    const role = { 'eks.amazonaws.com/role-arn': 'arn:aws:iam::111122223333:role/backup' };
    const withRole = await render({ backup: { ...backup, serviceAccountAnnotations: role } });
    assert.deepEqual(find(withRole, 'ServiceAccount', jobOf(withRole).serviceAccountName).metadata.annotations, role);
    assert.deepEqual(namesOf(jobOf(withRole)), ['TORC_URL', 'LOCATION', 'TORC_PASSWORD']);
    assert.equal(jobOf(withRole).containers[0].envFrom, undefined);

    const withKey = jobOf(await render({ backup: { ...backup, existingSecret: 'aws', user: 'backup' } }));
    assert.deepEqual(withKey.containers[0].envFrom, [{ secretRef: { name: 'aws' } }]);
    assert.deepEqual(namesOf(withKey), ['TORC_URL', 'LOCATION', 'TORC_USER']);
  });

  test('replaces the backup job with a follower, and mounts the key', async () => {
    const backup = { enabled: true, location: 's3://b', follow: { enabled: true, keep: '30d' }, keySecret: 'key' };
    const resources = await render({ backup });
    const text = JSON.stringify(resources.filter(({ kind }) => ['Deployment', 'CronJob'].includes(kind)));
    assert.doesNotMatch(text, /CronJob/);
    assert.match(text, /backup follow \S+ --keep 30d.*TORC_BACKUP_KEY_FILE.*"secretName":"key"/);
  });

  test('accepts the values in the manual', async () => {
    const page = readFileSync(join(root, 'docs/operating/kubernetes.md'), 'utf8');
    const examples = [...page.matchAll(/^```yaml\n(.*?)^```/gms)].map(([, text = '']) => parse(text) as object);
    assert.ok(examples.length > 0);
    for (const values of examples) await assert.doesNotReject(render(values));
  });
});
