/** Tests the parsing of the peer list: its contents, its independence of order, and the errors for invalid lists. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { membershipFromPeerList, parsePeerList, PeerListError } from '../../src/settings/peer-list.ts';

test("a peer list gives each member's address and location, with defaults for omitted fields", () => {
  assert.deepEqual(parsePeerList('n2=127.0.0.1:17380/rack=r2/dc=eu/host=box/weight=3/resp=9000, n1=127.0.0.1:17379'), [
    {
      node: 'n1',
      host: '127.0.0.1',
      peerPort: 17379,
      respPort: 7379,
      dc: 'dc1',
      rack: 'rack1',
      hostLabel: 'n1',
      weight: 1,
    },
    {
      node: 'n2',
      host: '127.0.0.1',
      peerPort: 17380,
      respPort: 9000,
      dc: 'eu',
      rack: 'r2',
      hostLabel: 'box',
      weight: 3,
    },
  ]);
});

test('the cluster id ignores the order of the members, and changes with any other difference', () => {
  const idOf = (text: string): string => membershipFromPeerList(parsePeerList(text), 'a', true).clusterId;
  const id = idOf('a=127.0.0.1:20001,b=127.0.0.1:20002');
  assert.match(id, /^torc-[\da-f]{16}$/);
  assert.equal(idOf('b=127.0.0.1:20002,a=127.0.0.1:20001'), id);
  assert.equal(idOf('b=127.0.0.1:20002/resp=10002/weight=1,a=127.0.0.1:20001/host=a'), id, 'defaults that are written');
  for (const other of [
    'a=127.0.0.1:20001,b=127.0.0.1:20003',
    'a=127.0.0.1:20001,c=127.0.0.1:20002',
    'a=127.0.0.1:20001,b=127.0.0.1:20002/weight=2',
    'a=127.0.0.1:20001',
  ]) {
    assert.notEqual(idOf(other), id, other);
  }
});

test('an invalid peer list is rejected with an error that states the valid form', () => {
  for (const [text, why] of [
    ['', /name=host:port/],
    ['a=127.0.0.1', /name=host:port/],
    ['a b=127.0.0.1:20001', /name=host:port/],
    ['a=0.0.0.0:20001', /that the other members can reach/],
    ['a=192.0.2.300:20001', /a name or address/],
    ['a=::1:20001', /name=host:port/],
    ['a=127.0.0.1:70000', /1 to 65535/],
    ['a=127.0.0.1:9000', /the peer port minus 10000/],
    ['a=127.0.0.1:20001/weight=0', /invalid weight/],
    ['a=127.0.0.1:20001/zone=x', /"zone"/],
    ['a=127.0.0.1:20001/rack=b c', /rack/],
    ['a=127.0.0.1:20001,a=127.0.0.1:20002', /the name a/],
    ['a=127.0.0.1:20001,b=127.0.0.1:20001', /port 20001/],
    ['a=127.0.0.1:20001/resp=20002,b=127.0.0.1:20002', /port 20002/],
  ] as const) {
    assert.throws(
      () => parsePeerList(text),
      (error: unknown) => error instanceof PeerListError && why.test(error.message),
      text,
    );
  }
});
