/** `torc start --config-check` while nodes are running, and `torc dev` on a port that is in use. */
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { freePortRange } from '@torc/testkit/processes/free-ports';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';

describe('starting while other nodes are running', { timeout: 240_000 }, () => {
  const place = new TorcShellSandbox();
  after(() => place.remove());

  test('--config-check predicts the result of a start, creates no files, and works while a node runs', async () => {
    const fresh = await place.sh('torc start --config-check --data fresh');
    assert.deepEqual([fresh.code, fresh.err], [0, '']);
    assert.match(
      fresh.text,
      /^configuration is valid: a standalone node on 127\.0\.0\.1:1, using a new directory fresh\n$/,
    );
    assert.ok(!existsSync(join(place.folder, 'fresh')));
    const port = await place.ring();
    const peers = [0, 1, 2].map((i) => `n${i + 1}=127.0.0.1:${port + i + 10_000}`).join(',');
    const asked = async (flags: string): Promise<string> => {
      const { code, text, err } = await place.sh(`torc start --config-check ${flags}`);
      return `${code} ${text}${err}`;
    };
    assert.match(
      await asked(`--node n1 --peers ${peers} --data ring/n1`),
      /^0 configuration is valid: member n1 of a ring/,
    );
    assert.match(await asked('--data ring/n1'), /^2 error: ring\/n1: the directory belongs to node n1/);
    assert.match(await asked(`--node n2 --peers ${peers} --data ring/n1`), /^2 error: .*belongs to node n1, not to n2/);
    assert.match(await asked(`--node n1 --peers ${peers} --data other`), /^2 error: .*--bootstrap/);
    mkdirSync(join(place.folder, 'plain'));
    writeFileSync(join(place.folder, 'plain', 'file'), '');
    assert.match(
      await asked('--data plain/file'),
      /^2 error: the data directory plain\/file cannot be used: .*not a directory/,
    );
  });

  test('torc dev exits with 1 if the port of one of its nodes is taken', async () => {
    const port = await freePortRange(2);
    await place.node('--port', String(port + 1));
    const { code, err } = await place.sh(`torc dev --port ${port} --nodes 2 --data taken`);
    assert.equal(code, 1);
    assert.match(err, new RegExp(`port ${port + 1} or ${port + 10_001} is taken`));
  });
});
