/** `torc put` and `torc get` transfer values byte for byte, or report an error. */
import assert from 'node:assert/strict';
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { TorcShellSandbox, type ShellResult } from '@torc/testkit/processes/running-torc';

const place = new TorcShellSandbox();
let port = 0;
const sh = (line: string): Promise<ShellResult> => place.sh(line, port);

before(async () => {
  port = await place.node();
});
after(() => place.remove());

test('torc put rejects invalid UTF-8 as an argument, and accepts it on standard input', async () => {
  const refused = await sh("torc put k $'caf\\xe9'");
  assert.equal(refused.code, 2);
  assert.match(refused.err, /pass it on standard input/);
  assert.equal((await sh('torc get k')).code, 1, 'nothing was stored');
  await sh("printf 'caf\\xe9' | torc put k");
  assert.equal((await sh('torc get k')).out.toString('hex'), '636166e9');
});

test('torc get fails if the output file has no room for the whole value', async () => {
  assert.equal((await sh('head -c 1000000 /dev/urandom | tee whole | torc put large')).code, 0);
  // Simulates a disk with 100 KiB free: the first write is short, and the next one fails.
  const { code, err } = await sh("trap '' XFSZ; ulimit -f 100; torc get large > part");
  assert.equal(statSync(join(place.folder, 'part')).size, 102_400);
  assert.equal(code, 1, 'a tenth of the value was written');
  assert.match(err, /^torc: standard output cannot be written/);
  assert.equal((await sh('torc get large > all')).code, 0);
  assert.ok(readFileSync(join(place.folder, 'all')).equals(readFileSync(join(place.folder, 'whole'))));
});
