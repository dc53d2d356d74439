/** Tests the headers that change the meaning of a request's body, and the status for data that exceeds a limit. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { type HeaderFields, HttpClient, httpPortOf } from '@torc/testkit/clients/http-client';

const MAX_VALUE_BYTES = 1024 * 1024;

describe('the body of a request', { timeout: 300_000 }, () => {
  let node: TorcProcess;
  let http: HttpClient;

  before(async () => {
    node = await TorcProcess.start('--http-port', '0', '--max-value-bytes', String(MAX_VALUE_BYTES));
    http = new HttpClient(httpPortOf(node));
  });
  after(async () => {
    http[Symbol.dispose]();
    await node.remove();
  });

  /** Tries to overwrite a value, and returns the outcome and the value afterwards. */
  async function overwrite(body: string | Uint8Array, headers: HeaderFields): Promise<[string, string]> {
    await http.put('/v1/keys/k', 'old');
    const { outcome } = await http.put('/v1/keys/k', body, headers);
    return [outcome, (await http.get('/v1/keys/k')).text];
  }

  test('a Content-Encoding is rejected on every route, and the response names the accepted one', async () => {
    for (const coding of ['gzip', 'br', 'identity, GZIP', 'unheard-of']) {
      assert.deepEqual(await overwrite(gzipSync('new'), { 'content-encoding': coding }), ['415 ENCODING', 'old']);
    }
    for (const path of ['/', '/pipeline', '/db/1/multi-exec', '/page/keys']) {
      const { outcome, headers } = await http.send('POST', path, { 'content-encoding': 'gzip' }, gzipSync('["PING"]'));
      assert.deepEqual([outcome, headers['accept-encoding']], ['415 ENCODING', 'identity'], path);
    }
  });

  test('a body, a condition, a parameter or a property that a route would ignore gets 400', async () => {
    await http.put('/v1/keys/k', 'old');
    const length = { 'content-length': '2' };
    const answers = [
      await http.send('DELETE', '/v1/keys/k', length, '{}'),
      await http.send('GET', '/v1/keys/k', length, '{}'),
      await http.send('DELETE', '/v1/keys/k?if=old'),
      await http.post('/', ['DEL', 'k'], { 'if-match': '"0123456789abcdef"' }),
      await http.post('/page/value', { db: 0, key: 'k', cursor: null, level: 'all' }),
      await http.post('/page/value?db=1', { db: 0, key: 'k', cursor: null }),
    ];
    assert.deepEqual(new Set(answers.map(({ outcome }) => outcome)), new Set(['400 ERR']));
    assert.equal((await http.get('/v1/keys/k')).text, 'old');
  });

  test('a transfer coding other than chunked is refused', async () => {
    const headers = { 'transfer-encoding': 'gzip, chunked' };
    assert.deepEqual(await overwrite(gzipSync('new'), headers), ['501 NOTIMPLEMENTED', 'old']);
  });

  test('a PUT with Content-Range gets 400, and leaves the value unchanged', async () => {
    assert.deepEqual(await overwrite('n', { 'content-range': 'bytes 0-0/3' }), ['400 ERR', 'old']);
  });

  test('a PUT with identity encoding, chunked transfer or a Latin-1 charset is stored unchanged', async () => {
    for (const headers of [
      { 'content-encoding': 'Identity' },
      { 'content-encoding': '' },
      { 'transfer-encoding': 'Chunked' },
      { 'content-type': 'text/plain; charset=iso-8859-1' },
    ]) {
      assert.deepEqual(await overwrite('né', headers), ['204', 'né'], JSON.stringify(headers));
    }
  });

  test('commands in another character set than UTF-8 are refused, unless they are ASCII', async () => {
    const echo = async (text: string, charset: string): Promise<string> =>
      (await http.post('/', ['ECHO', text], { 'content-type': `application/json; charset=${charset}` })).outcome;
    assert.deepEqual(
      [await echo('é', 'ISO-8859-1'), await echo('e', 'ISO-8859-1'), await echo('é', '"UTF-8"')],
      ['415 MEDIATYPE', '200', '200'],
    );
  });

  test('a value, an element or a key over its limit gets 413', async () => {
    const large = 'x'.repeat(MAX_VALUE_BYTES + 1);
    assert.equal((await http.put('/v1/keys/largest', large.slice(1))).outcome, '204');
    assert.deepEqual(await overwrite(large, {}), ['413 TOOLARGE', 'old']);
    assert.deepEqual(await overwrite(large, { 'if-match': '*' }), ['413 TOOLARGE', 'old']);
    for (const command of [
      ['SET', 'k', large],
      ['RPUSH', 'list', large],
      ['SET', large, 'v'],
    ]) {
      const { outcome, text } = await http.post('/', command);
      assert.equal(outcome, '413 TOOLARGE');
      assert.match(text, /"TOOLARGE (value|key) too long \(at most \d+ bytes\)/);
    }
  });
});
