/** Tests the formatting of endpoints, and compares the recognition of IP addresses with that of Node.js. */
import assert from 'node:assert/strict';
import { isIP } from 'node:net';
import { test } from 'node:test';
import { endpointText, isIpAddress } from '../src/address.ts';

const IPV6 = ['::', '::1', '2001:DB8::', '1:2:3:4:5:6:7:8', '::ffff:127.0.0.1', 'fe80::1%eth0'];
const OTHERS = ['', '0.0.0.0', '127.0.0.1', 'localhost', 'cafe', 'db1.example.com.', '1.2.3.a', '[::1]', 'db:7379'];

test('isIpAddress agrees with Node.js on addresses and host names', () => {
  for (const host of [...IPV6, ...OTHERS]) assert.equal(isIpAddress(host), isIP(host) !== 0, host);
});

test('endpointText puts brackets around a host only if it is an IPv6 address', () => {
  for (const host of IPV6) assert.equal(endpointText({ host, port: 7379 }), `[${host}]:7379`);
  for (const host of OTHERS) assert.equal(endpointText({ host, port: 7379 }), `${host}:7379`);
});
