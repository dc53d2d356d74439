/** The HTTP port of one node: users, the origin guard, limits, disconnects, TLS, shutdown and growing into a ring. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { after, before, describe, test } from 'node:test';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { TestCertificateAuthority } from '@torc/testkit/processes/certificates';
import { freePorts } from '@torc/testkit/processes/free-ports';
import { scrape, metricValueOf } from '@torc/testkit/processes/metrics';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { until } from '@torc/testkit/until';
import { MAX_BODY_BYTES, MAX_HEADER_BYTES, MAX_QUEUED_REQUESTS } from '@torc/server/http/limits';
import { exchangeRaw, type HeaderFields, HttpClient, httpPortOf } from '@torc/testkit/clients/http-client';

const LIMIT_MS = 60_000;
const MIB = 1024 * 1024;

describe('HTTP on a standalone node', { timeout: 600_000 }, () => {
  let node: TorcProcess;
  let port: number;
  let http: HttpClient;
  let resp: RawRespClient;
  let slowHeaders: Promise<string>;

  before(async () => {
    const flags = ['--http-port', '0', '--http-hosts', 'torc.example', '--metrics-port', '0', '--log-level', 'debug'];
    node = await TorcProcess.start(...flags, '--max-value-bytes', '16mb');
    port = httpPortOf(node);
    http = new HttpClient(port);
    resp = await RawRespClient.connect(node.port);
    slowHeaders = exchangeRaw(port, 'GET / HTTP/1.1\r\n');
  });
  after(async () => {
    for (const client of [http, resp]) client[Symbol.dispose]();
    await node.remove();
  });

  function opened(text: string): Socket {
    const socket = connect(port, '127.0.0.1').on('error', () => {});
    socket.write(text);
    return socket;
  }

  test('a request with a foreign origin or an unknown host name writes nothing', async () => {
    const write = async (headers: HeaderFields): Promise<string> =>
      (await http.post('/', ['INCR', 'guarded'], headers)).outcome;
    assert.equal(await write({ origin: 'https://other.example', 'content-type': 'text/plain' }), '403 ORIGIN');
    assert.equal(await write({ host: `other.example:${port}`, origin: `http://other.example:${port}` }), '403 HOST');
    assert.equal(await write({ host: 'torc.example', origin: 'https://torc.example' }), '200');
    assert.equal((await http.get('/v1/keys/guarded')).text, '1');
    const preflight = await http.send('OPTIONS', '/v1/keys/guarded', { origin: 'https://other.example' });
    assert.deepEqual([preflight.status, preflight.headers['access-control-allow-origin']], [403, undefined]);
  });

  test('pipelined requests run in order, each in its own database', async () => {
    const requests = [
      message('PUT /v1/keys/piped?db=1', 'one'),
      message('PUT /v1/keys/piped', 'zero'),
      message('GET /v1/keys/piped?db=1'),
      message('GET /v1/keys/piped', '', 'Connection: close\r\n'),
    ];
    assert.match(await exchangeRaw(port, requests.join('')), / 204 .* 204 .*\r\n\r\noneHTTP.*\r\n\r\nzero$/s);
    const blocked = message('POST /', '["BLPOP", "never", 0]');
    assert.equal(await exchangeRaw(port, blocked.repeat(MAX_QUEUED_REQUESTS + 2)), '');
  });

  test('malformed and oversized requests get the standard error response', async () => {
    assert.match(await exchangeRaw(port, '*1\r\n$4\r\nPING\r\n'), /^HTTP\/1.1 400 .*"code":"ERR"}$/s);
    assert.match(await exchangeRaw(port, 'GET / HTTP/1.0\r\n\r\n'), /^HTTP\/1.1 403 .*"code":"HOST"}$/s);
    assert.match(
      await exchangeRaw(port, message(`GET /${'k'.repeat(MAX_HEADER_BYTES)}`)),
      /^HTTP\/1.1 431 .*"HEADERS"/s,
    );
    const put = 'PUT /v1/keys/huge HTTP/1.1\r\nHost: localhost\r\n';
    const tooLarge = /^HTTP\/1.1 413 .*"TOOLARGE"/s;
    assert.match(await exchangeRaw(port, `${put}Content-Length: ${MAX_BODY_BYTES + 1}\r\n\r\n`), tooLarge);
    const chunk = `${(MAX_BODY_BYTES + 1).toString(16)}\r\n${'x'.repeat(MAX_BODY_BYTES + 1)}`;
    assert.match(await exchangeRaw(port, `${put}Transfer-Encoding: chunked\r\n\r\n${chunk}`), tooLarge);
    assert.equal((await http.get('/v1/keys/huge')).status, 404);
  });

  test('an incomplete body is not stored', async () => {
    const socket = opened(message('PUT /v1/keys/cut', 'whole value').slice(0, -3));
    await once(socket.end().resume(), 'close');
    assert.equal((await http.get('/v1/keys/cut')).status, 404);
  });

  test("a disconnect cancels the client's blocked BLPOP, and the rest of its pipeline does not run", async () => {
    const socket = opened(message('POST /pipeline', '[["BLPOP", "queue", 0], ["SET", "behind", 1]]'));
    await untilBlocked(resp, 1);
    socket.destroy();
    await untilBlocked(resp, 0);
    await resp.command('RPUSH', 'queue', 'job');
    assert.deepEqual([await resp.command('LLEN', 'queue'), await resp.command('EXISTS', 'behind')], [1, 0]);
  });

  test('a request with oversized replies gets 413, and clients that do not read are disconnected', async () => {
    assert.equal((await http.put('/v1/keys/large', Buffer.alloc(16 * MIB, 'x'))).outcome, '204');
    const reads = Array.from({ length: 100 }, () => ['GET', 'large']);
    assert.equal((await http.post('/pipeline', [...reads, ['SET', 'last', 1]])).outcome, '413 TOOLARGE');
    assert.equal((await http.get('/v1/keys/last')).status, 404);
    const idle = Array.from({ length: 6 }, () => opened(message('GET /v1/keys/large')));
    await node.waitForOutput(/"event":"client-cut".*"why":"not-reading"/);
    for (const socket of idle) socket.destroy();
  });

  test('each request has the rights of its own credentials', async () => {
    const app = { authorization: 'Bearer app:s3cret:1' };
    await resp.command('ACL', 'SETUSER', 'app', 'on', '>s3cret:1', '~app:*', '+@read', '+@write');
    await resp.command('ACL', 'SETUSER', 'default', 'resetpass', '>s3cret-2');
    assert.equal((await http.put('/v1/keys/app:1', 'x', app)).outcome, '204');
    const anonymous = await http.get('/v1/keys/app:1');
    assert.deepEqual([anonymous.outcome, anonymous.headers['www-authenticate']], ['401 NOAUTH', 'Bearer realm="torc"']);
    for (const authorization of ['Bearer s3cret-2', `basic ${btoa('app:s3cret:1')}`, `Basic ${btoa(':s3cret-2')}`]) {
      assert.equal((await http.get('/v1/keys/app:1', { authorization })).text, 'x', authorization);
    }
    for (const authorization of ['Bearer s3cret-3', 'Bearer s3cret-2:', 'Bearer', 'Basic !']) {
      assert.equal((await http.get('/v1/keys/app:1', { authorization })).outcome, '401 WRONGPASS', authorization);
    }
    assert.equal((await http.get('/v1/keys/guarded', app)).outcome, '403 NOPERM');
    assert.deepEqual((await http.get('/v1/keys?count=1000', app)).json, {
      keys: [{ key: 'app:1', path: '/v1/keys/app:1' }],
      cursor: null,
    });
    // The user may run neither SELECT nor MULTI, so these writes must not run at all.
    assert.equal((await http.put('/v1/keys/app:1?db=1', 'y', app)).outcome, '403 NOPERM');
    assert.equal((await http.post('/multi-exec', [['SET', 'app:1', 'y']], app)).outcome, '403 NOPERM');
    assert.equal((await http.get('/v1/keys/app:1', app)).text, 'x');
    await resp.command('ACL', 'SETUSER', 'app', 'resetpass', '>s3cret-4');
    assert.equal((await http.get('/v1/keys/app:1', app)).outcome, '401 WRONGPASS');
    assert.equal((await http.get('/openapi.json')).outcome, '200');
    await resp.command('ACL', 'SETUSER', 'default', 'nopass');
    assert.match(node.output, /"reason":"auth"/);
    assert.doesNotMatch(node.output, /s3cret|app:1|http-failed/);
  });

  test('responses are counted in the statistics', async () => {
    assert.equal(metricValueOf(await scrape(node), 'torc_http_responses_total{status="401"}'), 6);
  });

  test('an HTTP port that is in use is reported with its flag', async () => {
    await assert.rejects(TorcProcess.start('--http-port', String(port)), /cannot listen on HTTP port \d+.*--http-port/);
  });

  test('headers that never end are timed out', async () => {
    assert.match(await slowHeaders, /^HTTP\/1.1 408 .*"SLOWREQUEST"/s);
  });
});

test('HTTP clients count towards --max-connections, and shutdown answers blocked requests', async () => {
  await using node = await TorcProcess.start('--http-port', '0', '--max-connections', '3');
  using resp = await RawRespClient.connect(node.port);
  using idle = new HttpClient(httpPortOf(node));
  using waiting = new HttpClient(httpPortOf(node));
  using third = new HttpClient(httpPortOf(node));
  await idle.get('/v1/keys/k');
  const popped = waiting.post('/', ['BLPOP', 'never', 0]);
  await untilBlocked(resp, 1);
  assert.equal((await third.get('/v1/keys/k')).outcome, '503 OVERLOADED');
  assert.equal(await node.stop(), 0);
  const { outcome, headers } = await popped;
  assert.deepEqual([outcome, headers.connection], ['503 UNAVAILABLE', 'close']);
});

test('with a TLS port, HTTP needs TLS and a client certificate too', async () => {
  using authority = await TestCertificateAuthority.make();
  const [own, client] = await Promise.all([authority.node('n1'), authority.client('app')]);
  await using node = await TorcProcess.start('--http-port', '0', '--tls-port', '0', ...own.flags);
  assert.match(node.output, /^torc http https:/m);
  using plain = new HttpClient(httpPortOf(node));
  using anonymous = new HttpClient(httpPortOf(node), { ca: client.pem.ca });
  using certified = new HttpClient(httpPortOf(node), client.pem);
  for (const refused of [plain, anonymous]) await assert.rejects(refused.post('/', ['INCR', 'n']));
  assert.deepEqual((await certified.post('/', ['INCR', 'n'])).json, { result: 1 });
  assert.equal(await node.stop(), 0);
});

test('an HTTP connection keeps serving while its standalone node becomes a ring', async (context) => {
  const place = new TorcShellSandbox();
  context.after(() => place.remove());
  const [port = 0, standby = 0, httpPort = 0] = await freePorts(3);
  const flags = (number: number): string[] => ['start', '--port', String(number), '--data', `data-${number}`];
  await Promise.all([
    place.start(/^torc ready/m, ...flags(port), '--http-port', String(httpPort)),
    place.start(/^torc forming/m, ...flags(standby), '--standby', '--node', 'n2'),
  ]);
  using http = new HttpClient(httpPort);
  const id = (await http.post('/', ['CLIENT', 'ID'])).text;
  await http.put('/v1/keys/kept', 'yes');
  assert.equal((await http.get('/v1/keys/kept?level=two')).outcome, '422 LEVEL');
  const added = await place.sh(`torc add 127.0.0.1:${standby} --yes`, port);
  assert.equal(added.code, 0, added.err);
  assert.equal((await http.put('/v1/keys/copied?level=two', 'yes')).outcome, '204');
  assert.deepEqual(
    [(await http.get('/v1/keys/kept')).text, (await http.post('/', ['CLIENT', 'ID'])).text],
    ['yes', id],
  );
});

function message(line: string, body = '', headers = ''): string {
  return `${line} HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${body.length}\r\n${headers}\r\n${body}`;
}

async function untilBlocked(resp: RawRespClient, count: number): Promise<void> {
  const isReached = async (): Promise<boolean> =>
    replyToText(await resp.command('INFO', 'clients')).includes(`blocked_clients:${count}\r`);
  await until(`${count} blocked clients`, LIMIT_MS, isReached);
}
