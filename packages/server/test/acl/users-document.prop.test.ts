/** Tests the numbered invariants of the replicated users document, and its text format. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CodecError } from '@torc/base/errors';
import * as fc from 'fast-check';
import {
  serializeUsersDocument,
  mergeUsers,
  parseUsersDocument,
  withUserChanges,
  type UserChangeSource,
  type UsersDocument,
} from '../../src/acl/users-document.ts';

const name = fc.constantFrom('a', 'b', 'sum', '\xe4\xa0');
const rules = fc.constantFrom(undefined, 'on -@all', 'off ~\x85 -@all');
const document = fc
  .array(fc.tuple(name, fc.record({ stamp: fc.integer({ min: 1, max: 3 }), rules })))
  .map((entries): UsersDocument => new Map(entries));
const source = fc.constantFrom<UserChangeSource>(new Map(), 'minority', 'settings');
const RUNS = { numRuns: 500, seed: 1 };

test('merging the user lists of nodes is commutative, associative and idempotent', async () => {
  await fc.assert(
    fc.property(document, document, document, (a, b, c) => {
      assert.equal(serializeUsersDocument(mergeUsers(a, b)), serializeUsersDocument(mergeUsers(b, a)));
      assert.equal(
        serializeUsersDocument(mergeUsers(mergeUsers(a, b), c)),
        serializeUsersDocument(mergeUsers(a, mergeUsers(b, c))),
      );
      const both = mergeUsers(a, b);
      assert.equal(mergeUsers(both, b), both);
    }),
    RUNS,
  );
});

test('a changed user wins a merge with its previous version, whatever the wall clock says', async () => {
  await fc.assert(
    fc.property(document, name, rules, source, fc.nat(5), (before, who, now, from, wallMs) => {
      const after = withUserChanges(before, new Map([[who, now]]), from, wallMs);
      assert.equal(mergeUsers(before, after).get(who)?.rules, now);
    }),
    RUNS,
  );
});

test('a document survives a round trip as text, and altered text parses exactly or is rejected', async () => {
  await fc.assert(
    fc.property(document, fc.nat(), fc.constantFrom('', ' ', '\n', '0', 'x'), (written, place, put) => {
      const text = serializeUsersDocument(written);
      assert.equal(serializeUsersDocument(parseUsersDocument(text)), text);
      const at = place % text.length;
      const changed = text.slice(0, at) + put + text.slice(at + 1);
      try {
        assert.equal(serializeUsersDocument(parseUsersDocument(changed)), changed);
      } catch (error) {
        if (!(error instanceof CodecError)) throw error;
      }
    }),
    RUNS,
  );
});
