/** Tests that the node can still open files, by using reserved descriptors, when the descriptor limit is reached. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { asDiskError } from '../src/ports/disk-fs-file.ts';
import { FileLimitError, FileRoom } from '../src/process/file-room.ts';
import { keepSpareFiles, SPARE_FILES, withSpareFiles } from '../src/process/spare-files.ts';

function outOf(code: 'EMFILE' | 'ENFILE'): Error {
  return Object.assign(new Error(code), { code, errno: -24, syscall: 'open' });
}

for (const code of ['EMFILE', 'ENFILE'] as const) {
  test(`on ${code}, an open is retried once per reserved descriptor, and then reported as disk full`, () => {
    keepSpareFiles();
    let refusals = SPARE_FILES;
    const open = (): string => {
      if (refusals === 0) return 'opened';
      refusals -= 1;
      throw outOf(code);
    };
    assert.equal(withSpareFiles(open), 'opened');
    refusals = 1;
    assert.throws(() => withSpareFiles(open), { code }, 'none is left');
    keepSpareFiles();
    refusals = 1;
    assert.equal(withSpareFiles(open), 'opened');
    assert.equal(asDiskError(outOf(code), 'log').code, 'full', 'it may be tried again, as on a full disk');
  });
}

test('clients get the descriptors that the node does not need, and fewer as tables and peers grow', () => {
  let tables = 0;
  const room = new FileRoom({ engineFiles: () => tables, peers: () => 0, limit: 1000 });
  const atFirst = room.clients();
  assert.ok(atFirst > 500 && atFirst < 1000 - 48);
  tables = 100;
  assert.equal(room.clients(), atFirst - 100);
  assert.ok(new FileRoom({ engineFiles: () => 0, peers: () => 63, limit: 1000 }).clients() < atFirst - 100);
  tables = 2000;
  assert.equal(room.clients(), 0);
  assert.throws(
    () => room.requireSome(),
    (error: Error) => error instanceof FileLimitError && /ulimit -n/.test(error.message),
  );
});
