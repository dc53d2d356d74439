/** Tests the parsing of member addresses, and how a node learns and persists the new address of a member that moved. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { readSmallText, replaceSmallFile } from '@torc/node/documents/small-file';
import { joinAnswerWithMemberList } from '../../src/join/join-answer.ts';
import { MIN_SILENCE_BEFORE_ADDRESS_CHANGE_MS, MemberAddresses } from '../../src/join/member-addresses.ts';
import { addressText, parseAddress, parseAdvertisedAddress } from '../../src/settings/node-address.ts';
import { hostToAdvertise, ownAddress } from '../../src/settings/own-address.ts';
import { memberText, parseMember, parsePeerList } from '../../src/settings/peer-list.ts';
import { parseAddressExchangeReply, parsePeerRequest } from '../../src/join/peer-requests.ts';
import { readAddressChangesFile, writeAddressChangesFile } from '../../src/directory/addresses-file.ts';
import { MemoryDisk } from '../../src/ports/disk-memory.ts';

const MEMBERS = parsePeerList('n1=db1:17379,n2=db2:17379,n3=[2001:db8::3]:17379');
const [LISTED, MOVED] = [parseAddress('db2:7379'), parseAddress('[2001:db8::9]:6379@7000')];

test('host names, IPv6 addresses and peer ports are normalized, and invalid addresses are rejected', () => {
  for (const [typed, form] of [
    ['DB1.Example.com:7379', 'db1.example.com:7379'],
    ['[2001:DB8:0::1]:7379@17379', '[2001:db8::1]:7379'],
    ['192.0.2.1:60000@7000', '192.0.2.1:60000@7000'],
  ] as const) {
    assert.equal(addressText(parseAddress(typed)), form);
  }
  assert.deepEqual(['::1', '[::1]', 'db1:80'].map(parseAdvertisedAddress), [
    { host: '::1' },
    { host: '::1' },
    { host: 'db1', respPort: 80 },
  ]);
  for (const typed of [
    'db1',
    'db1:0',
    'db1:70000',
    'db1:1@0',
    '0.0.0.0:1',
    '[::]:1',
    'a b:1',
    '1.2.3:1',
    'redis://a:1',
    ':1',
  ]) {
    assert.throws(() => parseAddress(typed), { name: 'PeerListError' }, typed);
  }
  for (const member of MEMBERS) assert.deepEqual(parseMember(memberText(member)), member);
});

test('a member binds to its configured address, or else to the advertised one', () => {
  const host = '127.0.0.1';
  assert.deepEqual(ownAddress({ host }, LISTED).bind, ['db2']);
  assert.deepEqual(ownAddress({ host, bind: ['0.0.0.0'], advertise: { host: 'gate', respPort: 80 } }, LISTED), {
    bind: ['0.0.0.0'],
    port: 7379,
    peerPort: 17379,
    advertised: { host: 'gate', respPort: 80, peerPort: 17379 },
  });
  assert.deepEqual(ownAddress({ host, bind: [host] }, { ...LISTED, host: '127.0.0.2' }).bind, [host, '127.0.0.2']);
  assert.equal(hostToAdvertise({ host, bind: [host, '192.0.2.1'] }), '192.0.2.1');
  assert.throws(() => hostToAdvertise({ host, bind: ['::'] }), /add --advertise/);
});

test("a member's address learned second-hand is dialed, but stored only once the member announces it", () => {
  const book = new MemberAddresses('n1', MEMBERS, [], 0);
  book.recordHint('n2', MOVED);
  assert.deepEqual([book.of('n2'), book.candidates('n2'), book.addressChanges], [LISTED, [LISTED, MOVED], []]);
  assert.deepEqual(
    [book.recordAnnounced('n2', MOVED, 1), book.recordAnnounced('n2', MOVED, 2), book.recordAnnounced('n9', MOVED, 2)],
    [true, false, false],
  );
  book.recordHint('n2', LISTED);
  assert.deepEqual([book.of('n2'), book.addressChanges], [MOVED, [{ node: 'n2', listed: LISTED, now: MOVED }]]);
  for (let port = 1; port < 100; port += 1) book.recordHint('n2', parseAddress(`db:${port}`));
  assert.equal(book.candidates('n2').length, 5);
});

test('an address change survives a restart, unless the peer list was edited meanwhile', async () => {
  const disk = new MemoryDisk();
  await writeAddressChangesFile(disk, [{ node: 'n2', listed: LISTED, now: MOVED }]);
  const text = readSmallText(disk, 'cluster/addresses', 1024) ?? '';
  const page = readFileSync(new URL('../../../../docs/internals/formats/addresses.md', import.meta.url), 'utf8');
  assert.ok(page.includes(`\`\`\`\n${text}\`\`\``), text);
  const moves = readAddressChangesFile(disk) ?? [];
  assert.deepEqual(new MemberAddresses('n1', MEMBERS, moves, 0).of('n2'), MOVED);
  assert.equal(
    new MemberAddresses('n1', parsePeerList('n1=db1:17379,n2=copy2:17379'), moves, 0).of('n2')?.host,
    'copy2',
  );
  await replaceSmallFile(disk, 'cluster/addresses', Buffer.from(text.replace('6379', '6380')));
  assert.equal(readAddressChangesFile(disk), undefined);
});

test('membership changes keep the learned addresses of other members, but not of a removed one', () => {
  const book = new MemberAddresses('n1', MEMBERS, [], 0);
  book.recordAnnounced('n2', MOVED, 1);
  book.setMembers(parsePeerList('n1=db1:17379,n2=db2:17379,n4=db4:17379'), 2);
  assert.deepEqual([book.of('n2'), book.of('n3'), book.of('n4')?.host], [MOVED, undefined, 'db4']);
  book.setMembers(MEMBERS.slice(0, 1), 3);
  book.setMembers(MEMBERS, 4);
  assert.deepEqual([book.of('n2'), book.addressChanges], [LISTED, []]);
});

test('a node may rejoin from a new address only after its old one has been unreachable for 15 s', () => {
  const book = new MemberAddresses('n1', MEMBERS, [], 0);
  const asks = (text: string, nowMs: number): string => {
    const asker = parseMember(text);
    return joinAnswerWithMemberList(MEMBERS, asker, book.mayRejoin(asker.node, asker, nowMs)).state;
  };
  assert.equal(asks('n2=db2:17379', 0), 'formed');
  assert.throws(
    () => asks('n2=new:17379', MIN_SILENCE_BEFORE_ADDRESS_CHANGE_MS - 1),
    /once the old one has been unreachable for 15 s/,
  );
  assert.equal(asks('n2=new:17379', MIN_SILENCE_BEFORE_ADDRESS_CHANGE_MS), 'formed');
  assert.throws(() => asks('n2=new:17379/rack=r2', MIN_SILENCE_BEFORE_ADDRESS_CHANGE_MS), /n2 is registered as/);
  assert.throws(() => asks('n1=new:17379', MIN_SILENCE_BEFORE_ADDRESS_CHANGE_MS), /n1 is registered as/);
  book.recordAnnounced('n2', MOVED, MIN_SILENCE_BEFORE_ADDRESS_CHANGE_MS);
  assert.throws(() => asks('n2=db2:17379', MIN_SILENCE_BEFORE_ADDRESS_CHANGE_MS + 1), /n2 is registered as/);
});

test('malformed peer requests and address replies parse to undefined, and invalid addresses are dropped', () => {
  for (const line of ['', 'null', '7', '[]', '{"kind":"join"}', '{"kind":"roll-call","clusterId":1}', '{"places":7}']) {
    assert.deepEqual([parsePeerRequest(line), parseAddressExchangeReply(line)], [undefined, undefined], line);
  }
  const places = {
    n1: { ...LISTED, host: 'a\nb' },
    n2: { ...LISTED, later: 1 },
    n3: { ...LISTED, peerPort: 0 },
    n4: null,
  };
  assert.deepEqual(
    parseAddressExchangeReply(JSON.stringify({ clusterId: 'c', processId: 1, places }))?.places,
    new Map([['n2', LISTED]]),
  );
});
