/**
 * Tests the Kubernetes provider against a mock API server on loopback. Every provider here is given that server's
 * address.
 */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test, type TestContext } from 'node:test';
import type { ManagedNode } from '@torc/control/autoscale/provider';
import { KubernetesProvider, type KubernetesSettings } from '../../src/autoscale/kubernetes-provider.ts';
import { TestCertificateAuthority } from '@torc/testkit/processes/certificates';
import { ScaleServer } from './scale-server.ts';

const authority = await TestCertificateAuthority.make();
const { pem } = await authority.node('api');
const tokenFile = join(authority.folder, 'token');
after(() => authority[Symbol.dispose]());

function pod(number: number): ManagedNode {
  return { name: `torc-${number}`, number };
}

async function begin(
  t: TestContext,
  more: Partial<Omit<KubernetesSettings, 'server'>> = {},
): Promise<{ api: ScaleServer; provider: KubernetesProvider }> {
  const api = await ScaleServer.start(pem);
  t.after(() => api[Symbol.dispose]());
  writeFileSync(tokenFile, 'token-1\n');
  const usual = { namespace: 'shop', statefulSet: 'torc', tokenFile, caFile: authority.caFile, timeoutMs: 60_000 };
  return { api, provider: new KubernetesProvider({ kind: 'kubernetes', ...usual, ...more, server: api.url }) };
}

test('the provider scales by one replica, is idempotent, and rereads a replaced token', async (t) => {
  const { api, provider } = await begin(t);
  await provider.start(pod(3));
  await provider.start(pod(3));
  assert.equal(api.replicas, 4);
  api.token = 'token-2';
  writeFileSync(tokenFile, 'token-2');
  await provider.stop(pod(3));
  await provider.stop(pod(3));
  assert.deepEqual([api.replicas, api.methods.join()], [3, 'GET,PUT,GET,GET,PUT,GET']);
});

test('the provider refuses to scale if that would affect another pod or remove the last one', async (t) => {
  const { api, provider } = await begin(t);
  await assert.rejects(provider.stop(pod(1)), /has 3 replicas instead of 2/);
  await assert.rejects(provider.start(pod(5)), /has 3 replicas instead of 5/);
  api.scale(1);
  await assert.rejects(provider.stop(pod(0)), /no member is named torc-0/);
  assert.ok(!api.methods.includes('PUT'));
});

test("the provider deletes a pod's volume claim only after the replica count excludes that pod", async (t) => {
  const { api, provider } = await begin(t, { volumeClaim: 'data' });
  api.scale(4);
  await assert.rejects(provider.stop(pod(2)), /has 4 replicas instead of 3/);
  api.meddle = (method, response) => method === 'DELETE' && (response.writeHead(403).end(), true);
  await assert.rejects(provider.stop(pod(3)), /data-torc-3 returned 403/);
  api.meddle = () => false;
  await provider.stop(pod(3));
  await provider.stop(pod(3));
  assert.deepEqual([api.replicas, [...api.claims]], [3, ['data-torc-2']]);
});

test('the provider rereads a replica count that changed between its read and its write', async (t) => {
  const { api, provider } = await begin(t);
  api.scale(4);
  api.meddle = (method) => method === 'PUT' && (api.scale(6), false);
  await assert.rejects(provider.stop(pod(3)), /has 6 replicas instead of 4/);
  await assert.rejects(provider.start(pod(6)), /returned 409: it was modified/);
  assert.deepEqual([api.replicas, api.methods.length], [6, 3 + 6]);
});

test('errors state their cause, and never contain the token', async (t) => {
  const refuses = async (
    more: Partial<KubernetesSettings>,
    wanted: RegExp,
    meddle?: ScaleServer['meddle'],
  ): Promise<void> => {
    const { api, provider } = await begin(t, more);
    if (meddle !== undefined) api.meddle = meddle;
    await assert.rejects(provider.start(pod(3)), { name: 'ProviderError', message: wanted });
    await assert.rejects(provider.start(pod(3)), ({ message }: Error) => !message.includes('token-1'));
    assert.equal(api.replicas, 3);
  };
  await refuses({ tokenFile: undefined }, /returned 401: Unauthorized/);
  await refuses({ tokenFile: `${tokenFile}.gone` }, /ENOENT/);
  await refuses({ statefulSet: 'other' }, /returned 404: no such StatefulSet/);
  await refuses({ caFile: undefined }, /certificate/);
  await refuses({ timeoutMs: 100 }, /no response within 0.1 s/, () => true);
  await refuses({}, /returned 200: the response is not a Scale object/, (_, response) =>
    Boolean(response.end('<html>')),
  );
  await refuses({}, /returned 307/, (_, response) => Boolean(response.writeHead(307, { location: '/else' }).end()));
  await refuses({}, /too large/, (_, response) => Boolean(response.end(' '.repeat(2 ** 21))));
});
