/** Which settings of `torc start` create a ring, which join one, and which conflict. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parsePeerList } from '@torc/server/settings/peer-list';
import { ringCreateOrJoinOptionsOf } from '../../src/settings/ring-formation.ts';
import { SettingsError } from '../../src/settings/settings-error.ts';
import { ALL_SETTINGS } from '../../src/settings/start-settings.ts';

const ENDPOINT = '127.0.0.1:7379';

test('--bootstrap with --expect, and --join, are parsed into options for creating or joining a ring', () => {
  assert.deepEqual(ringCreateOrJoinOptionsOf({ mayFound: true, expect: 3, node: 'n1' }), {
    how: { expect: 3 },
    own: { node: 'n1' },
  });
  assert.deepEqual(ringCreateOrJoinOptionsOf({ join: ENDPOINT }), { how: { join: ENDPOINT }, own: {} });
  const own = { dc: 'd', rack: 'r', hostLabel: 'h', weight: 2 };
  assert.deepEqual(ringCreateOrJoinOptionsOf({ join: ENDPOINT, ...own }), { how: { join: ENDPOINT }, own });
  assert.equal(ringCreateOrJoinOptionsOf({ mayFound: true, node: 'n1', members: [] }), undefined);
});

test('with --join-unlisted, a node that is not in --peers joins through the listed nodes', () => {
  const shared = { mayFound: true, joinsUnlisted: true, members: parsePeerList('n1=db1:17379,n2=db2:17379') };
  assert.equal(ringCreateOrJoinOptionsOf({ ...shared, node: 'n2' }), undefined);
  const how = { join: 'db1:7379', others: ['db2:7379'] };
  assert.deepEqual(ringCreateOrJoinOptionsOf({ ...shared, node: 'n3' }), { how, own: { node: 'n3' } });
});

test('a listed member accepts a host label only if its entry has the same one', () => {
  const members = parsePeerList('n1=db1:17379/host=db1,n2=db2:17379');
  assert.equal(ringCreateOrJoinOptionsOf({ members, node: 'n1', hostLabel: 'db1' }), undefined);
  assert.throws(
    () => ringCreateOrJoinOptionsOf({ members, node: 'n2', hostLabel: 'db2' }),
    (error) => error instanceof SettingsError && error.problems.join().includes('set /host=db2 in that entry'),
  );
});

test('conflicting settings for creating or joining a ring are rejected with the reason', () => {
  for (const [settings, why] of [
    [{ expect: 3 }, /requires --bootstrap/],
    [{ joinsUnlisted: true, node: 'n1' }, /requires --peers and --node/],
    [{ mayFound: true, join: ENDPOINT }, /--join cannot be combined with --bootstrap or --expect/],
    [{ join: ENDPOINT, expect: 3 }, /--join cannot be combined with --bootstrap or --expect/],
    [{ join: ENDPOINT, members: [] }, /--peers cannot be combined/],
    [{ join: ENDPOINT, partitions: 16 }, /--partitions requires --peers/],
    [{ node: 'n1', members: [], dc: 'd' }, /a matching entry for this node in --peers/],
  ] as const) {
    assert.throws(
      () => ringCreateOrJoinOptionsOf(settings),
      (error) => error instanceof SettingsError && why.test(error.problems.join()),
    );
  }
  const join = ALL_SETTINGS.find(({ name }) => name === 'join');
  for (const text of ['nowhere', '127.0.0.1:0', 'a:70000']) assert.throws(() => join?.read(text), text);
});
