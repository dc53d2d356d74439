/**
 * An end-to-end test of the Kubernetes manifest `packaging/kubernetes/torc.yaml`. It deploys a ring and operates it
 * with the commands in `docs/operating/deploy.md`. Each step builds on the previous one. `main.ts` runs this file in
 * separate Linux namespaces. The logs are kept if a step fails.
 */
import assert from 'node:assert/strict';
import { execFile, execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { promisify } from 'node:util';
import type { Store } from '@torc/client/api/store';
import { connectOnPlatform } from '@torc/client/connect';
import { NODE_JS_PLATFORM } from '@torc/client/socket';
import { issueCertificate, createAuthority } from '@torc/server/tls/authority';
import { until } from '@torc/testkit/until';
import { root } from '../root.ts';
import { API_HOST, ControlPlane, NAMESPACE } from './control-plane.ts';
import { Kubelet } from './kubelet.ts';
import { type Pod, podAddress } from './pod.ts';
import { TORC_NODE_ARGS } from './pod-runner.ts';

const MANIFEST = join(root, 'packaging/kubernetes/torc.yaml');
const PODS = ['torc-0', 'torc-1', 'torc-2', 'torc-3', 'torc-4'];
const FOUNDERS = PODS.slice(0, 3);
const KEYS = Array.from({ length: 64 }, (_, n) => `key-${n}`);
const LIMIT_MS = 300_000;

assert.equal(process.pid, 1, 'this file replaces /etc/hosts, so it runs only in the namespaces of main.ts');
const folder = mkdtempSync(join(tmpdir(), 'torc-kubernetes-'));
const cluster = new ControlPlane(folder);
const kubelet = new Kubelet(cluster, folder);
const hostOf = (pod: string): string => `${pod}.torc-peers.${NAMESPACE}.svc`;
/** The value that was last written to every key. */
let written = '';

const STEPS: Readonly<Record<string, () => Promise<void>>> = {
  async 'three pods create a ring'() {
    await cluster.kubectl('apply', '-f', MANIFEST);
    await scale(3);
    await settled(3);
    await writeAll('founded');
  },

  async 'the last pod stays ready without a majority, but would not let a rollout go on'() {
    const others = ['torc-0', 'torc-2'];
    for (const pod of others) kubelet.powerOff(pod);
    await holds('the majority is lost', async () => (await statusOf('torc-1', '/caught-up')) === 503);
    assert.equal(await statusOf('torc-1', '/ready'), 200);
    for (const pod of others) kubelet.powerOn(pod);
    await settled(3);
  },

  async 'a rollout stops no pod while another is down'() {
    const policy = await cluster.kubectl('get', 'configmap/torc-autoscale', '-o', 'jsonpath={.data.policy\\.toml}');
    const fixed = policy.replace(/^min-nodes = 3\nmax-nodes = 9$/m, 'min-nodes = 4\nmax-nodes = 4\nevery = "2s"');
    await cluster.api('PATCH', 'configmaps/torc-autoscale', { data: { 'policy.toml': fixed } });
    kubelet.powerOff('torc-0');
    await holds('torc-2 is needed', async () => (await statusOf('torc-2', '/can-stop')) === 503);
    await cluster.kubectl('set', 'env', 'statefulset/torc', 'TORC_AUTOSCALE=/etc/torc-autoscale/policy.toml');
    await holds('the hook of torc-2 waits', () => logOf('torc-2').split('cannot stop:').length > 3);
    await writeAll('one down');
    assert.deepEqual([kubelet.pod('torc-2')?.isInPreStop, kubelet.pod('torc-1')?.isReady], [true, true]);
  },

  async 'the rollout goes on when that pod is back, one pod at a time'() {
    kubelet.powerOn('torc-0');
    await holds('every pod is updated', async () => {
      assert.ok(FOUNDERS.filter((pod) => kubelet.pod(pod)?.isRunning === true).length >= 2, 'two founders are down');
      const pods = await Promise.all(FOUNDERS.map((pod) => cluster.api<Pod>('GET', `pods/${pod}`)));
      return pods.every((pod) => pod?.spec.containers[0].env.some(({ name }) => name === 'TORC_AUTOSCALE'));
    });
  },

  async 'the autoscaler adds a pod, with the rights of its account'() {
    await settled(4);
    await writeAll('grown');
  },

  async 'a pod that is added by hand waits for torc add; the autoscaler removes it and deletes its volume'() {
    await scale(5);
    await holds('torc-4 waits', () => logOf('torc-4').includes('run torc add'));
    await torc('add', `${hostOf('torc-4')}:7379`, '--yes', '--no-wait');
    await holds('the claim is gone', async () => (await claimOf('torc-4')) === undefined);
    assert.match(logOf('torc-4'), /^torc removed/m);
    await settled(4);
  },

  async 'the name of a removed pod is used again, on a new volume'() {
    const before = await claimOf('torc-3');
    await torc('remove', 'torc-3', '--yes', '--no-wait');
    await holds('there is a new claim', async () => ![before, undefined].includes(await claimOf('torc-3')));
    await settled(4);
  },

  async 'applying the manifest again keeps the count, also after one that had replicas'() {
    const earlier = readFileSync(MANIFEST, 'utf8').replace('  serviceName:', '  replicas: 4\n  serviceName:');
    writeFileSync(join(folder, 'earlier.yaml'), earlier);
    await cluster.kubectl('apply', '-f', MANIFEST);
    assert.equal(await replicas(), 4);
    await cluster.kubectl('apply', '-f', 'earlier.yaml');
    await cluster.kubectlEditing('sed -i /replicas:/d', 'apply', 'edit-last-applied', 'statefulset/torc');
    await cluster.kubectl('apply', '-f', MANIFEST);
    assert.equal(await replicas(), 4);
  },

  async 'a founder of the grown ring comes back with an empty volume'() {
    const before = await claimOf('torc-0');
    await cluster.kubectl('delete', '--wait=false', 'persistentvolumeclaim/data-torc-0', 'pod/torc-0');
    await holds('there is a new claim', async () => ![before, undefined].includes(await claimOf('torc-0')));
    await settled(4);
  },

  async 'scaling down by mistake deletes no volume'() {
    const claims = (): Promise<unknown> => Promise.all(PODS.map(claimOf));
    const before = await claims();
    await scale(1);
    await holds('a pod is gone', () => PODS.slice(1, 4).some((pod) => kubelet.pod(pod) === undefined));
    await scale(4);
    await settled(4);
    assert.deepEqual(await claims(), before);
  },
};

async function holds(what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
  await until(what, LIMIT_MS, async () => (await condition()) || undefined);
}

/** Waits until `count` pods are ready members and no replica is moving, then checks that no write was lost. */
async function settled(count: number): Promise<void> {
  await holds(`${count} pods are ready`, () => PODS.slice(0, count).every((pod) => kubelet.pod(pod)?.isReady));
  await holds(`${count} members are well`, async () => {
    const status = await torc('status').catch(() => '');
    return status.includes('all is well') && status.match(/^torc-\d +up /gm)?.length === count;
  });
  await torc('moves', '--wait');
  assert.equal(await replicas(), count);
  if (written === '') return;
  await withStore(async (store) => {
    for (const key of KEYS) assert.equal(String(await store.get(key, { level: 'strict' })), written);
  });
}

async function writeAll(value: string): Promise<void> {
  await withStore(async (store) => {
    for (const key of KEYS) await store.put(key, value, { level: 'strict' });
  });
  written = value;
}

async function withStore(work: (store: Store) => Promise<void>): Promise<void> {
  const tls = { ca: readFileSync(join(folder, 'ring.crt'), 'utf8') };
  const store = await connectOnPlatform(NODE_JS_PLATFORM, {
    nodes: [`${hostOf('torc-1')}:7379`],
    user: 'admin',
    password: 'sesame',
    tls,
    timeoutMs: 30_000,
  });
  try {
    await work(store);
  } finally {
    await store.close();
  }
}

async function torc(...words: readonly string[]): Promise<string> {
  const args = [...TORC_NODE_ARGS, ...words, '--host', hostOf('torc-1'), '--user', 'admin', '--tls-ca', 'ring.crt'];
  const options = { cwd: folder, env: { TORC_PASSWORD: 'sesame' }, timeout: LIMIT_MS };
  return (await promisify(execFile)(process.execPath, args, options)).stdout;
}

function statusOf(pod: string, path: string): Promise<number | undefined> {
  return fetch(`http://${podAddress(pod)}:9464${path}`, { method: 'HEAD' }).then(
    ({ status }) => status,
    () => undefined,
  );
}

function logOf(pod: string): string {
  return readFileSync(join(folder, `${pod}.log`), { encoding: 'utf8', flag: 'a+' });
}

async function claimOf(pod: string): Promise<string | undefined> {
  return (await cluster.api<Pick<Pod, 'metadata'>>('GET', `persistentvolumeclaims/data-${pod}`))?.metadata.uid;
}

async function scale(count: number): Promise<void> {
  await cluster.kubectl('scale', 'statefulset/torc', `--replicas=${count}`);
}

async function replicas(): Promise<number> {
  return Number(await cluster.kubectl('get', 'statefulset/torc', '-o', 'jsonpath={.spec.replicas}'));
}

function publishNames(): void {
  const lines = [`127.0.0.1 localhost ${API_HOST}`, ...PODS.map((pod) => `${podAddress(pod)} ${hostOf(pod)}`)];
  writeFileSync(join(folder, 'hosts'), `${lines.join('\n')}\n`);
  execFileSync('mount', ['--bind', join(folder, 'hosts'), '/etc/hosts']);
}

async function createSecret(): Promise<void> {
  const endsMs = Date.now() + 365 * 86_400_000;
  const authority = await createAuthority(endsMs);
  const stringData: Record<string, string> = {
    'ca.crt': authority.cert,
    'users.acl': 'user default off\nuser admin on >sesame ~* +@all\n',
  };
  for (const name of PODS) {
    const { cert, key } = await issueCertificate(authority, { role: 'node', name, hosts: [hostOf(name)], endsMs });
    Object.assign(stringData, { [`${name}.crt`]: cert, [`${name}.key`]: key });
  }
  writeFileSync(join(folder, 'ring.crt'), authority.cert);
  await cluster.api('POST', 'secrets', { metadata: { name: 'torc' }, stringData });
}

async function runSteps(): Promise<void> {
  for (const [name, step] of Object.entries(STEPS)) {
    const beganMs = performance.now();
    await step();
    process.stdout.write(`ok   ${name} (${((performance.now() - beganMs) / 1000).toFixed(0)} s)\n`);
  }
}

process.stdout.write(`logs are in ${folder}\n`);
try {
  publishNames();
  await cluster.start();
  await createSecret();
  await Promise.all([kubelet.run(), runSteps().finally(() => kubelet.stop())]);
} finally {
  cluster.stop();
}
rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
