/**
 * Tests the three deployments in `packaging` without running Compose, Kubernetes or systemd. The container image runs
 * in one network namespace per host, with the settings, secrets and probes from each deployment's file.
 */
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { parse, parseAllDocuments } from 'yaml';
import { root } from '../../../tools/root.ts';
import { findSystemNodeJs } from '../../../tools/smoke/system-nodejs.ts';
import { type NetNamespaceHost, NetNamespaceNetwork, netNamespacesUnavailable } from '@torc/testkit/processes/hosts';
import { until } from '@torc/testkit/until';
import { type Container, Image } from './image.ts';

const LIMIT_MS = 60_000;
const machine = findSystemNodeJs();

interface Compose {
  readonly services: Readonly<Record<string, ComposeService>>;
  readonly secrets: Readonly<Record<string, { readonly file: string }>>;
}

interface ComposeService {
  readonly environment: Readonly<Record<string, string>>;
  readonly volumes: readonly [string];
  readonly secrets: readonly (string | { readonly source: string; readonly target: string })[];
  readonly healthcheck: { readonly test: readonly string[] };
}

interface Probe {
  readonly httpGet: { readonly path: string; readonly port: string };
}

interface PodContainer extends Readonly<Record<`${'startup' | 'liveness' | 'readiness'}Probe`, Probe>> {
  readonly env: readonly {
    readonly name: string;
    readonly value?: string;
    readonly valueFrom?: { readonly fieldRef: { readonly fieldPath: string } };
  }[];
  readonly ports: readonly { readonly name: string; readonly containerPort: number }[];
  readonly volumeMounts: readonly [data: { readonly mountPath: string }, secrets: { readonly mountPath: string }];
}

interface StatefulSet {
  readonly kind: string;
  readonly metadata: { readonly name: string };
  readonly spec: {
    readonly serviceName: string;
    readonly template: { readonly spec: { readonly containers: readonly [PodContainer] } };
  };
}

interface Deployment {
  readonly names: readonly string[];
  readonly domain: string;
  /**
   * Returns a node's container settings. `fileOf` resolves the name of `users.acl` or of a file created by `torc cert`.
   */
  containerOf(name: string, fileOf: (name: string) => string): Container;
  probe?(host: NetNamespaceHost, client: NetNamespaceHost): Promise<unknown>;
}

function textOf(path: string): string {
  return readFileSync(join(root, 'packaging', path), 'utf8');
}

describe('the container image', {
  skip: netNamespacesUnavailable || (machine === undefined && 'there is no Node on the PATH'),
}, () => {
  let folder = '';
  let image: Image | undefined;
  before(async () => {
    folder = mkdtempSync(join(tmpdir(), 'torc-image-'));
    image = await Image.build(folder, machine?.path ?? '');
  });
  after(async () => {
    await image?.remove();
    rmSync(folder, { recursive: true, force: true });
  });

  async function run(deployment: Deployment): Promise<void> {
    const { names, domain } = deployment;
    await using network = await NetNamespaceNetwork.of([...names, 'client'], domain);
    const client = network.host('client');
    await client.sh(`torc cert init --dir .
      for name in ${names.join(' ')}; do torc cert node $name --dir . --host $name.${domain}; done
      printf 'user default off\\nuser admin on >sesame ~* +@all\\n' > users.acl`);
    const fileOf = (name: string): string => join(client.folder, basename(name));
    const nodes = names.map((name) =>
      (image as Image).start(network, network.host(name), deployment.containerOf(name, fileOf)),
    );
    await Promise.all(nodes.map((node) => node.waitForOutput(/^torc joined/m)));
    await deployment.probe?.(network.host(names[0] ?? ''), client);
    const torc = (words: string, name: string | undefined): string =>
      `TORC_PASSWORD=sesame torc ${words} --host ${name} --user admin --tls-ca ca.crt`;
    await client.retry(torc('status', names[0]), /all is well/);
    assert.match(await client.sh(`${torc('put k value', names[1])}; ${torc('get k', names[2])}`), /value$/);
    assert.deepEqual(await Promise.all(nodes.map((node) => node.stop())), [0, 0, 0]);
  }

  test('creates TLS certificates that OpenSSL verifies', async () => {
    await using network = await NetNamespaceNetwork.of(['client']);
    const line =
      'cd $(mktemp -d) && torc cert init && torc cert node n1 && openssl verify -x509_strict -CAfile certs/ca.crt certs/n1.crt';
    assert.equal(await image?.exec(network.host('client'), ['sh', '-c', line]), 0);
  });

  test("accepts the passwords and command lines of Redis's images, and stays healthy", async () => {
    await using network = await NetNamespaceNetwork.of(['cache', 'client']);
    const [host, client] = [network.host('cache'), network.host('client')];
    await client.sh("echo sesame > password; printf 'requirepass sesame\\ndaemonize yes\\ndir sub\\n' > redis.conf");
    const secrets = Object.fromEntries(
      ['password', 'redis.conf'].map((one) => [`/run/secrets/${one}`, join(client.folder, one)]),
    );
    const environment = { REDIS_PASSWORD: 'sesame' };
    for (const [container, port, directory] of [
      [{ environment, args: ['redis-server'] }, 6379, '/data'],
      [{ environment: { REDIS_PASSWORD_FILE: '/run/secrets/password', TORC_BIND: '0.0.0.0' } }, 7379, '/data'],
      [{ environment, args: ['sh', '-c', 'exec redis-server --appendonly yes --save ""'] }, 6379, '/data'],
      [{ environment: { VALKEY_EXTRA_FLAGS: '--requirepass sesame' }, args: ['valkey-server'] }, 6379, '/data'],
      [{ environment: {}, args: ['redis-server', '/run/secrets/redis.conf'] }, 6379, '/data/sub'],
    ] as const) {
      const node = (image as Image).start(network, host, { ...container, secrets, volume: '/data' });
      await node.waitForOutput(/^torc ready/m);
      const cli = `redis-cli -h cache -p ${port}`;
      const replies = await client.sh(`${cli} ping; REDISCLI_AUTH=sesame ${cli} config get dir`);
      assert.match(replies, new RegExp(`^NOAUTH.*\\ndir\\n${directory}\\s*$`, 's'));
      assert.equal(await image?.isHealthy(host), true);
      assert.equal(await node.stop(), 0);
    }
  });

  test('runs a ring with TLS and users, with the settings of the Compose file', async () => {
    const { services, secrets: files } = parse(textOf('docker/compose.yaml'), { merge: true }) as Compose;
    await run({
      names: Object.keys(services),
      domain: 'test',
      containerOf(name, fileOf) {
        const { environment, volumes, secrets } = services[name] as ComposeService;
        const mounted = secrets.map((one) => (typeof one === 'string' ? { source: one, target: one } : one));
        const paths = mounted.map(
          ({ source, target }) => [`/run/secrets/${target}`, fileOf(files[source]?.file ?? '')] as const,
        );
        return { environment, secrets: Object.fromEntries(paths), volume: volumes[0].split(':')[1] ?? '' };
      },
      async probe(host, client) {
        const command = services[host.name]?.healthcheck.test.slice(1) ?? [];
        await until('it is healthy', LIMIT_MS, async () => (await image?.exec(host, command)) === 0);
        assert.equal(await image?.exec(client, command), 1, 'a host without a node is not healthy');
      },
    });
  });

  test('runs a ring with TLS and users, with the settings of the Kubernetes manifests', async () => {
    const manifests = parseAllDocuments(textOf('kubernetes/torc.yaml')).map((one) => one.toJS() as StatefulSet);
    const { metadata, spec } = manifests.find(({ kind }) => kind === 'StatefulSet') as StatefulSet;
    const { stringData } = parse(textOf('kubernetes/secret.yaml')) as { readonly stringData: object };
    const [{ env, ports, volumeMounts, startupProbe, livenessProbe, readinessProbe }] = spec.template.spec.containers;
    await run({
      names: Array.from({ length: 3 }, (_, at) => `${metadata.name}-${at}`),
      domain: `${spec.serviceName}.shop.svc`,
      containerOf(pod, fileOf) {
        const fields: Readonly<Record<string, string>> = { 'metadata.name': pod, 'metadata.namespace': 'shop' };
        const environment: Record<string, string> = {};
        for (const { name, value, valueFrom } of env) {
          const expanded = value?.replaceAll(/\$\((\w+)\)/g, (whole, earlier: string) => environment[earlier] ?? whole);
          environment[name] = expanded ?? fields[valueFrom?.fieldRef.fieldPath ?? ''] ?? '';
        }
        const paths = Object.keys(stringData).map(
          (key) => [`${volumeMounts[1].mountPath}/${key}`, fileOf(key)] as const,
        );
        return { environment, secrets: Object.fromEntries(paths), volume: volumeMounts[0].mountPath };
      },
      async probe(host, client) {
        for (const { httpGet } of [startupProbe, livenessProbe, readinessProbe]) {
          const url = `http://${host.name}:${ports.find(({ name }) => name === httpGet.port)?.containerPort}${httpGet.path}`;
          await client.retry(
            `'${process.execPath}' -e 'fetch("${url}").then(({ status }) => console.log(status))'`,
            /^200$/,
          );
        }
      },
    });
  });

  test('runs a ring with TLS and users, with the settings of the systemd unit and ring.conf', async () => {
    const lines = [...(textOf('systemd/torc.service') + textOf('systemd/ring.conf')).matchAll(/^Environment=(.*)$/gm)];
    await run({
      names: ['db1', 'db2', 'db3'],
      domain: 'test',
      containerOf(name, fileOf) {
        const pairs = lines.flatMap(([, line = '']) => line.replaceAll('%l', name).split(' '));
        const own = Object.fromEntries(pairs.map((pair) => pair.split('=') as [string, string]));
        const paths = ['ca.crt', `${name}.crt`, `${name}.key`, 'users.acl'].map(
          (file) => [`/etc/torc/${file}`, fileOf(file)] as const,
        );
        const environment = { ...own, TORC_PEERS: 'db1=db1:17379,db2=db2:17379,db3=db3:17379' };
        return { environment, secrets: Object.fromEntries(paths), volume: '/var/lib/torc' };
      },
    });
  });
});
