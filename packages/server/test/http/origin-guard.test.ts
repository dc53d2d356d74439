/** The headers with which a request passes the origin guard, and those with which it does not. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { HttpError } from '../../src/http/http-error.ts';
import { OriginGuard } from '../../src/http/origin-guard.ts';
import type { HeaderFields } from '@torc/testkit/clients/http-client';

const guard = new OriginGuard(['db1.example.com']);

function verdict(headers: HeaderFields, url = '/v1/keys/k', method = 'GET'): string {
  try {
    guard.check({ headers: { host: 'localhost:8379', ...headers }, method, url });
    return 'served';
  } catch (error) {
    return (error as HttpError).code;
  }
}

test('a request is rejected unless its Host header is an IP address, localhost or a configured name', () => {
  for (const host of ['127.0.0.1:8379', '[::1]:8379', '192.0.2.1', 'localhost', 'DB1.example.com:443']) {
    assert.equal(verdict({ host }), 'served', host);
  }
  for (const host of ['', 'other.example', 'localhost.other.example', '127.0.0.1.other.example', 'a@localhost']) {
    assert.equal(verdict({ host, origin: `http://${host}` }), 'HOST', host);
  }
});

test('a request is rejected if its Origin header names another host or port', () => {
  for (const origin of ['http://localhost:8379', 'https://localhost:8379']) assert.equal(verdict({ origin }), 'served');
  for (const origin of ['null', '', 'http://localhost', 'http://localhost:3000', 'http://db1.example.com:8379']) {
    assert.equal(verdict({ origin }), 'ORIGIN', origin);
  }
});

test('a cross-site request is rejected unless it is a top-level navigation to /', () => {
  const link = { 'sec-fetch-site': 'cross-site', 'sec-fetch-dest': 'document' };
  assert.equal(verdict(link, '/'), 'served');
  assert.equal(verdict(link, '/', 'POST'), 'ORIGIN');
  assert.equal(verdict(link), 'ORIGIN');
  assert.equal(verdict({ ...link, 'sec-fetch-dest': 'iframe' }, '/'), 'ORIGIN');
  assert.equal(verdict({ 'sec-fetch-site': 'same-site', 'sec-fetch-dest': 'script' }), 'ORIGIN');
  assert.equal(verdict({ 'sec-fetch-site': 'same-origin' }), 'served');
});
