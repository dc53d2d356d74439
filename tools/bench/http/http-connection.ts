/** A load generator connection for HTTP, which reads one key at a time and checks its value. */
import { once } from 'node:events';
import { connect } from 'node:net';
import { REPLY_TIMEOUT_MS, keyNameOf, type ConnectionOpener, valueForKey } from '../cluster/load-connection.ts';

/** The headers that Node's `fetch` adds to a request. */
const FETCH_HEADERS = [
  'connection: keep-alive',
  'accept: */*',
  'accept-language: *',
  'sec-fetch-mode: cors',
  'user-agent: node',
  'accept-encoding: gzip, deflate',
];

export function httpConnectionOpener(moreHeaders: readonly string[]): ConnectionOpener {
  return async (port, valueBytes) => {
    const headers = [`host: 127.0.0.1:${port}`, ...FETCH_HEADERS, ...moreHeaders].join('\r\n');
    const socket = connect(port, '127.0.0.1').setNoDelay(true).setEncoding('latin1');
    let waiting: { expected: string; resolve(failures: number): void; reject(error: Error): void } | undefined;
    let received = '';
    socket.on('data', (chunk: string) => {
      received += chunk;
      const bodyAt = received.indexOf('\r\n\r\n') + 4;
      const length = Number(/^content-length: (\d+)/im.exec(received)?.[1]);
      if (bodyAt < 4 || received.length < bodyAt + length) return;
      waiting?.resolve(received.slice(bodyAt) === waiting.expected ? 0 : 1);
      received = '';
    });
    socket.setTimeout(REPLY_TIMEOUT_MS, () => socket.destroy());
    socket.on('error', (error) => waiting?.reject(error));
    socket.on('close', () => waiting?.reject(new Error('the HTTP connection was closed, or got no answer')));
    await once(socket, 'connect');
    return {
      exchange: (_command, [key = 0]) =>
        new Promise((resolve, reject) => {
          waiting = { expected: valueForKey(key, valueBytes), resolve, reject };
          socket.write(`GET /v1/keys/${keyNameOf(key)} HTTP/1.1\r\n${headers}\r\n\r\n`);
        }),
      close: () => void socket.destroy(),
    };
  };
}
