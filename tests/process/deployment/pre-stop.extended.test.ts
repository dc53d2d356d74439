/** Runs the `preStop` hook of the Kubernetes manifest against stand-ins for the node and the API server. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { promisify } from 'node:util';
import { createAuthority, issueCertificate } from '@torc/server/tls/authority';
import { freePorts } from '@torc/testkit/processes/free-ports';
import { parseAllDocuments } from 'yaml';
import { root } from '../../../tools/root.ts';

const COMMAND_PATH = ['spec', 'template', 'spec', 'containers', 0, 'lifecycle', 'preStop', 'exec', 'command'];

/** The files of the pod's service account. */
const account = mkdtempSync(join(tmpdir(), 'torc-pre-stop-'));
after(() => rmSync(account, { recursive: true }));

/** Resolves when the hook has ended, which lets Kubernetes stop the node. Nothing listens on the default `apiPort`. */
async function runHook(port: number, apiPort?: number): Promise<void> {
  const documents = parseAllDocuments(readFileSync(join(root, 'packaging/kubernetes/torc.yaml'), 'utf8'));
  const statefulSet = documents.find((one) => one.get('kind') === 'StatefulSet');
  const [program, ...args] = JSON.parse(JSON.stringify(statefulSet?.getIn(COMMAND_PATH))) as string[];
  assert.equal(program, 'node');
  const replacements = {
    '127.0.0.1:9464': `127.0.0.1:${port}`,
    'kubernetes.default.svc': `127.0.0.1:${apiPort ?? (await freePorts(1))[0]}`,
    '/var/run/secrets/kubernetes.io/serviceaccount': account,
  };
  let script = args.pop() ?? '';
  for (const [real, local] of Object.entries(replacements)) {
    assert.ok(script.includes(real), real);
    script = script.replaceAll(real, local);
  }
  // The hook must ignore the pod's proxy. Nothing listens on this one.
  const proxy = `http://127.0.0.1:${(await freePorts(1))[0]}`;
  const env = { NODE_USE_ENV_PROXY: '1', HTTP_PROXY: proxy, HTTPS_PROXY: proxy };
  await promisify(execFile)(process.execPath, [...args, script], { env, timeout: 120_000 });
}

test('the preStop hook retries failed requests until the node reports that it can stop', async (context) => {
  const answers: ((response: ServerResponse) => void)[] = [
    (response) => response.destroy(),
    (response) => response.writeHead(500).end('internal error\n'),
    (response) => response.writeHead(503, { 'content-length': 100 }).write('cannot', () => response.destroy()),
    (response) => response.writeHead(503).end('cannot stop\n'),
    (response) => response.end('can stop\n'),
  ];
  let requests = 0;
  const server = createServer((_, response) => answers[requests++]?.(response)).listen(0, '127.0.0.1');
  context.after(() => server.close());
  await once(server, 'listening');
  await runHook((server.address() as AddressInfo).port);
  assert.equal(requests, answers.length);
});

test('the preStop hook exits if the node is not running', async () => {
  const [port = 0] = await freePorts(1);
  await assert.doesNotReject(runHook(port));
});

test('the preStop hook releases a needed node only when the StatefulSet or its account is deleted', async (context) => {
  const endsMs = Date.now() + 3_600_000;
  const authority = await createAuthority(endsMs);
  const pair = await issueCertificate(authority, { role: 'node', name: 'api', hosts: ['127.0.0.1'], endsMs });
  for (const [name, text] of Object.entries({ 'ca.crt': authority.cert, namespace: 'shop', token: 'sesame' })) {
    writeFileSync(join(account, name), text);
  }
  const statuses = [200, 403, 404, 401];
  const requests = new Set<string>();
  const api = createTlsServer(pair, ({ url, headers }, response) => {
    requests.add(`${url} ${headers.authorization}`);
    response.writeHead(statuses.shift() ?? 404).end();
  });
  const node = createServer((_, response) => response.writeHead(503).end('cannot stop\n'));
  const [port = 0, apiPort] = await Promise.all(
    [node, api].map(async (server) => {
      context.after(() => server.close());
      await once(server.listen(0, '127.0.0.1'), 'listening');
      return (server.address() as AddressInfo).port;
    }),
  );
  await runHook(port, apiPort);
  assert.deepEqual(statuses, [401]);
  statuses.push(200);
  await runHook(port, apiPort);
  assert.deepEqual(statuses, [200]);
  assert.deepEqual([...requests], ['/apis/apps/v1/namespaces/shop/statefulsets/torc/scale Bearer sesame']);
});
