/** A failed start prints its cause and remedy in one line, and leaves no files behind. */
import assert from 'node:assert/strict';
import {
  chownSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { after, test } from 'node:test';
import { systemErrorToDiskError } from '@torc/server/ports/disk-fs-file';
import { startErrorMessage } from '@torc/cli/settings/start-error-message';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';

const place = new TorcShellSandbox();
after(() => place.remove());

function systemError(code: string): Error {
  return Object.assign(new Error(`${code}: as the system says it`), { code, errno: -1, syscall: 'open' });
}

test('each common file system error at startup is reported with a remedy', (context) => {
  const folder = mkdtempSync(join(tmpdir(), 'torc-problem-'));
  context.after(() => rmSync(folder, { recursive: true }));
  const problem = (code: string): string =>
    startErrorMessage(systemErrorToDiskError(systemError(code), 'LOCK'), folder, 7379);
  for (const [code, remedy] of [
    ['ENOSPC', /the disk is full: free some space, then start again$/],
    ['EDQUOT', /the disk quota is exhausted: raise it[^;]*$/],
    ['EFBIG', /ulimit -f[^;]*$/],
    ['EACCES', /; its owner, user \d+, has no write permission: run chmod/],
    ['EPERM', /chmod/],
    ['EROFS', /mount it for writing, or choose another --data$/],
    ['ENOTDIR', /part of the path is a file, not a directory: choose another --data$/],
    ['EMFILE', /raise the limit \(ulimit -n\)/],
    ['EIO', /check the disk/],
  ] as const) {
    assert.match(problem(code), remedy);
    assert.match(problem(code), new RegExp(`^the data directory ${folder} cannot be used: LOCK: ${code}`));
  }
  mkdirSync(join(folder, 'checkpoints/save-1'), { recursive: true });
  assert.match(problem('ENOSPC'), /the node does not need \S+checkpoints\/save-1/);
  const missing = join(folder, 'missing');
  assert.match(
    startErrorMessage(systemErrorToDiskError(systemError('EACCES'), missing), missing, 1),
    /may not create it: create it, and chown/,
  );
});

const skip = process.getuid?.() !== 0 && 'only root can give a file to another user';

test('a permission error suggests chown if files in the directory belong to another user', { skip }, (context) => {
  const folder = mkdtempSync(join(tmpdir(), 'torc-problem-'));
  context.after(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'manifest-0000000001'), '');
  chownSync(join(folder, 'manifest-0000000001'), 65_534, 65_534);
  const problem = startErrorMessage(systemErrorToDiskError(systemError('EACCES'), 'manifest-0000000001'), folder, 7379);
  assert.match(problem, /; files in it belong to user 65534, but this process runs as user 0: .* or run chown -R 0 /);
});

test('torc start explains a --data that is a dangling link or cannot be created', async () => {
  symlinkSync('not-mounted', join(place.folder, 'link'));
  const { code, err } = await place.sh('torc start --port 0 --data link');
  assert.equal(code, 1);
  assert.match(
    err,
    /^torc: [^\n]*; it is a link to not-mounted, which does not exist: mount or create the target[^\n]*\n$/,
  );
  if (process.platform !== 'linux') return;
  const below = await place.sh('torc start --port 0 --data /proc/torc');
  assert.equal(below.code, 1);
  assert.match(below.err, /^torc: [^\n]*; it cannot be created at that path: choose another --data\n$/);
});

test('an unexpected startup error is also reported on one line', () => {
  for (const error of [new TypeError('two\n  lines'), systemError('EWHAT'), systemError('EMFILE'), 'no error at all']) {
    assert.doesNotMatch(startErrorMessage(error, 'd', 1), /\n/);
  }
  assert.match(
    startErrorMessage(new TypeError('x'), 'd', 1),
    /^internal error in Torc, please report it: TypeError: x \(at /,
  );
});

test('torc start exits with 1 if --data is a file or a path below a file', async () => {
  const file = join(place.folder, 'file');
  writeFileSync(file, 'text');
  for (const data of ['file', 'file/below']) {
    const { code, text, err } = await place.sh(`torc start --port 0 --data ${data}`);
    assert.deepEqual([code, text], [1, '']);
    assert.match(err, /^torc: the data directory \S+ cannot be used: [^\n]*choose another --data\n$/);
  }
});

test('torc start does not create the data directory if its port is taken', async () => {
  const port = await place.node();
  const { code, err } = await place.sh(`torc start --port ${port} --data fresh`);
  assert.deepEqual(
    [code, err],
    [1, `torc: port ${port} is taken; choose another with --port, or --port 0 for a free one\n`],
  );
  assert.ok(!existsSync(join(place.folder, 'fresh')), readdirSync(place.folder).join());
});
