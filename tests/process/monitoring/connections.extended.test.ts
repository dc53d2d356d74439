/** Tests that clients which hold connections to the metrics port cannot keep the health checks from it. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { after, before, describe, test, type TestContext } from 'node:test';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { metricsAddress } from '@torc/testkit/processes/metrics';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { until } from '@torc/testkit/until';
import { MAX_CONNECTIONS } from '@torc/server/metrics/connection-limit';
import { exchangeRaw } from '@torc/testkit/clients/http-client';

const request = (path: string, headers = ''): string => `GET ${path} HTTP/1.1\r\nHost: localhost\r\n${headers}\r\n`;

describe('the metrics port', { skip: skipUnlessTorc, timeout: 300_000 }, () => {
  let node: TorcProcess;
  let port: number;
  before(async () => {
    node = await TorcProcess.start('--metrics-port', '0');
    port = Number(metricsAddress(node).split(':')[1]);
  });
  after(() => node.remove());

  async function hold(context: TestContext, count: number, text: string): Promise<Socket[]> {
    const sockets = Array.from({ length: count }, () => connect(port, '127.0.0.1').on('error', () => {}));
    context.after(() => sockets.map((socket) => socket.destroy()));
    await Promise.all(sockets.map((socket) => once(socket, 'connect')));
    for (const socket of sockets) socket.write(text);
    return sockets;
  }

  for (const [name, text] of Object.entries({
    'send nothing': '',
    'never finish their headers': 'GET /health HTTP/1.1\r\n',
    'never send their body': request('/health', 'Content-Length: 1\r\n'),
    'stay after a request': request('/health'),
    'do not read their responses': request('/metrics').repeat(100),
  })) {
    test(`answers /health at the first attempt, despite clients that ${name}`, async (context) => {
      await hold(context, MAX_CONNECTIONS, text);
      assert.match(await exchangeRaw(port, request('/health', 'Connection: close\r\n')), /^HTTP\/1.1 200 /);
    });
  }

  test('keeps no more connections than its limit', async (context) => {
    const sockets = await hold(context, 3 * MAX_CONNECTIONS, '');
    for (const socket of sockets) socket.resume();
    const open = (): number => sockets.filter(({ closed }) => !closed).length;
    await until('the oldest connections are closed', 60_000, () => open() <= MAX_CONNECTIONS);
    // A connection that times out instead is sent status 408.
    assert.ok(sockets.filter(({ closed, bytesRead }) => closed && bytesRead === 0).length >= 2 * MAX_CONNECTIONS);
  });
});
