/** Tests that the node can still open files, by using reserved descriptors, when the descriptor limit is reached. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemErrorToDiskError } from '../src/ports/disk-fs-file.ts';
import { FileLimitError, DescriptorBudget } from '../src/process/descriptor-budget.ts';
import {
  refillSpareDescriptors,
  SPARE_DESCRIPTORS,
  retryOpenWithSpareDescriptors,
} from '../src/process/spare-descriptors.ts';

function outOf(code: 'EMFILE' | 'ENFILE'): Error {
  return Object.assign(new Error(code), { code, errno: -24, syscall: 'open' });
}

for (const code of ['EMFILE', 'ENFILE'] as const) {
  test(`on ${code}, opening a file releases reserved descriptors and retries, and fails when none is left`, () => {
    refillSpareDescriptors();
    let refusals = SPARE_DESCRIPTORS;
    const open = (): string => {
      if (refusals === 0) return 'opened';
      refusals -= 1;
      throw outOf(code);
    };
    assert.equal(retryOpenWithSpareDescriptors(open), 'opened');
    refusals = 1;
    assert.throws(() => retryOpenWithSpareDescriptors(open), { code }, 'none is left');
    refillSpareDescriptors();
    refusals = 1;
    assert.equal(retryOpenWithSpareDescriptors(open), 'opened');
    assert.equal(systemErrorToDiskError(outOf(code), 'log').code, 'full', 'it may be tried again, as on a full disk');
  });
}

test("the client limit is the open-file limit minus the node's own needs, and falls as tables and peers grow", () => {
  let tables = 0;
  const room = new DescriptorBudget({ engineFiles: () => tables, peers: () => 0, limit: 1000 });
  const atFirst = room.maxClients();
  assert.ok(atFirst > 500 && atFirst < 1000 - 48);
  tables = 100;
  assert.equal(room.maxClients(), atFirst - 100);
  assert.ok(new DescriptorBudget({ engineFiles: () => 0, peers: () => 63, limit: 1000 }).maxClients() < atFirst - 100);
  tables = 2000;
  assert.equal(room.maxClients(), 0);
  assert.throws(
    () => room.requireOneClient(),
    (error: Error) => error instanceof FileLimitError && /ulimit -n/.test(error.message),
  );
});
