/** Runs the `preStop` hook of the Kubernetes manifest against a stand-in for the node's metrics port. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { freePorts } from '@torc/testkit/processes/free-ports';
import { parseAllDocuments } from 'yaml';
import { root } from '../../../../tools/root.ts';

const ADDRESS = '127.0.0.1:9464';
const COMMAND_PATH = ['spec', 'template', 'spec', 'containers', 0, 'lifecycle', 'preStop', 'exec', 'command'];

/** Resolves when the hook has ended, which lets Kubernetes stop the node. */
async function runHook(port: number): Promise<void> {
  const documents = parseAllDocuments(readFileSync(join(root, 'packaging/kubernetes/torc.yaml'), 'utf8'));
  const statefulSet = documents.find((one) => one.get('kind') === 'StatefulSet');
  const [program, ...args] = JSON.parse(JSON.stringify(statefulSet?.getIn(COMMAND_PATH))) as string[];
  assert.ok(program === 'node' && args.some((arg) => arg.includes(ADDRESS)));
  const localArgs = args.map((arg) => arg.replaceAll(ADDRESS, `127.0.0.1:${port}`));
  await promisify(execFile)(process.execPath, localArgs, { timeout: 120_000 });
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
