/** Reaches mock stores through a proxy on loopback. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import http, { createServer, type IncomingMessage, request, type Server, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { type AddressInfo, connect } from 'node:net';
import { type Duplex, pipeline } from 'node:stream';
import { after, test } from 'node:test';
import { type AwsVariables, isolateAws } from '@torc/testkit/aws-environment';
import { MockS3, neverReply, STATIC_KEYS } from '@torc/testkit/mock-s3';
import { TestCertificateAuthority } from '@torc/testkit/processes/certificates';
import { RETRY_TIMING } from '../../../src/backup/s3/request-retrier.ts';
import { S3Target } from '../../../src/backup/s3/s3-target.ts';

const LOGIN = 'ann:p%40ss@';
/** The mock store then also acts as the instance metadata service. */
const INSTANCE_ROLE: AwsVariables = {
  AWS_ACCESS_KEY_ID: undefined,
  AWS_SECRET_ACCESS_KEY: undefined,
  AWS_CONTAINER_CREDENTIALS_FULL_URI: undefined,
  AWS_EC2_METADATA_DISABLED: 'false',
};
const authority = await TestCertificateAuthority.make();
const { pem } = await authority.node('s3');
const [plain, secure] = [new MockS3(), new MockS3(pem)];
const [plainUrl, secureUrl] = [await plain.listen(), await secure.listen()];
const proxies = [createServer(), createTlsServer(pem)];
const [proxy, tlsProxy] = await Promise.all(proxies.map(listenAsProxy));
let proxied: string[] = [];

after(() => {
  for (const part of [plain, secure, authority]) part[Symbol.dispose]();
  for (const server of proxies) server.close().closeAllConnections();
});

/** Returns the proxy's address. It leads only to the two mock stores, whatever a request names. */
async function listenAsProxy(server: Server): Promise<string> {
  const admits = ({ method, url, headers }: IncomingMessage): boolean => {
    proxied.push(`${method} ${url}`);
    return headers['proxy-authorization'] === `Basic ${btoa('ann:p@ss')}`;
  };
  server.on('request', (incoming: IncomingMessage, response: ServerResponse) => {
    const { method, url: path, headers } = incoming;
    const answer = (reply: IncomingMessage): unknown => reply.pipe(response.writeHead(reply.statusCode ?? 0));
    if (admits(incoming)) incoming.pipe(request(plainUrl, { method, path, headers, agent: false }, answer));
    else response.writeHead(407).end();
  });
  server.on('connect', (incoming: IncomingMessage, socket: Duplex) => {
    if (!admits(incoming)) return void socket.end('HTTP/1.1 407 Log in\r\n\r\n');
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    pipeline(socket, connect(Number(new URL(secureUrl).port), '127.0.0.1'), socket, () => {});
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Writes and reads an object, and returns the requests that the proxies have received. */
async function roundTrip(endpoint: string, variables: AwsVariables, idleTimeoutMs = 30_000): Promise<string[]> {
  proxied = [];
  isolateAws(endpoint, { ...STATIC_KEYS, AWS_CA_BUNDLE: authority.caFile, ...variables });
  const timing = { ...RETRY_TIMING, pausesMs: [0], idleTimeoutMs };
  const target = await S3Target.open('s3://bucket', { note: () => {}, timing });
  const bytes = new Uint8Array(200_000).fill(7);
  await target.put('file', [bytes]);
  assert.deepEqual(await target.get('file'), bytes);
  return proxied;
}

test('requests go through HTTP_PROXY, or through one tunnel of HTTPS_PROXY', async () => {
  for (const url of [`${LOGIN}${proxy}`, `http://${LOGIN}${proxy}/`, `https://${LOGIN}${tlsProxy}`]) {
    const forwarded = ['PUT', 'GET'].map((method) => `${method} ${plainUrl}/bucket/file`);
    assert.deepEqual(await roundTrip(plainUrl, { HTTP_PROXY: url }), forwarded);
    assert.deepEqual(await roundTrip(secureUrl, { HTTPS_PROXY: url }), [`CONNECT ${new URL(secureUrl).host}`]);
  }
  assert.ok(secure.requests.every(({ headers }) => !('proxy-authorization' in headers)));
});

test("Node.js's own proxy support, which NODE_USE_ENV_PROXY enables, changes no route", async (context) => {
  const url = `http://${LOGIN}${proxy}`;
  const routes: readonly (readonly [string, AwsVariables])[] = [
    [plainUrl, { HTTP_PROXY: url }],
    [plainUrl, { HTTP_PROXY: `https://${LOGIN}${tlsProxy}` }],
    [secureUrl, { HTTPS_PROXY: url }],
    [plainUrl, { HTTP_PROXY: url, NO_PROXY: '127.0.0.0/8' }],
    [secureUrl, { HTTPS_PROXY: url, NO_PROXY: '127.0.0.0/8' }],
    [plainUrl, { HTTP_PROXY: url, ...INSTANCE_ROLE }],
  ];
  for (const [at, [endpoint, variables]] of routes.entries()) {
    await context.test(`route ${at}`, async (route) => {
      const expected = await roundTrip(endpoint, variables);
      route.after(http.setGlobalProxyFromEnv({ HTTP_PROXY: url, HTTPS_PROXY: url }));
      assert.deepEqual(await roundTrip(endpoint, variables), expected);
    });
  }
});

test('the variable in lower case wins, and that of the other scheme is ignored', async () => {
  assert.equal((await roundTrip(plainUrl, { http_proxy: `${LOGIN}${proxy}`, HTTP_PROXY: proxy })).length, 2);
  assert.deepEqual(await roundTrip(plainUrl, { HTTPS_PROXY: `socks5://${proxy}` }), []);
});

test('NO_PROXY exempts hosts, domains, ports and subnets', async () => {
  const byName = plainUrl.replace('127.0.0.1', 'localhost');
  const isDirect = async (endpoint: string, NO_PROXY: string): Promise<boolean> =>
    (await roundTrip(endpoint, { HTTP_PROXY: `${LOGIN}${proxy}`, NO_PROXY })).length === 0;
  for (const list of ['*', 'a, LOCALHOST', '.localhost', new URL(byName).host]) assert.ok(await isDirect(byName, list));
  assert.ok(await isDirect(plainUrl, '::1/128,127.0.0.0/8'));
  assert.ok(!(await isDirect(byName, 'host,localhost:1,,127.0.0.0/8')));
  assert.ok(!(await isDirect(plainUrl, '10.0.0.0/8,127.0.0.0/99')));
});

test("in a tunnel, the store's certificate is verified, and a stalled request is repeated", async () => {
  const HTTPS_PROXY = `${LOGIN}${proxy}`;
  await assert.rejects(roundTrip(secureUrl, { HTTPS_PROXY, AWS_CA_BUNDLE: undefined }), /through the proxy .*certif/);
  const replies = [neverReply()];
  secure.intercept = (_, serve) => replies.shift() ?? serve();
  assert.ok((await roundTrip(secureUrl, { HTTPS_PROXY }, 300)).length >= 2);
});

test('a proxy that refuses or is invalid is named without its password', async () => {
  const failure = (url: string): Promise<string> => roundTrip(secureUrl, { HTTPS_PROXY: url }).then(String, String);
  assert.match(await failure(`ann:secret@${proxy}`), /^(?!.*secret).*the proxy 127.0.0.1:\d+ answered 407/);
  assert.match(await failure(`ann:100%secret@${proxy}`), /^(?!.*secret).*answered 407/);
  assert.match(await failure(`socks5://ann:secret@${proxy}`), /^(?!.*secret).*invalid HTTPS_PROXY/);
});
