/** `torc bench` against real nodes: request counts, verification, overload and Ctrl-C. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { TorcShellSandbox, TorcCliProcess } from '@torc/testkit/processes/running-torc';

interface Result {
  readonly stopped: boolean;
  readonly all: { readonly answered: number; readonly latencyMs: Readonly<Record<string, number>> };
  readonly reads: { readonly answered: number };
  readonly missed: number;
  readonly neverBegun: number;
  readonly wrong: number;
  readonly wrongExamples: readonly string[];
  readonly failed: Readonly<Record<string, number>>;
}

describe('torc bench', { timeout: 240_000 }, () => {
  const place = new TorcShellSandbox();
  let port = 0;

  async function bench(flags: string): Promise<{ readonly code: number | null; readonly result: Result }> {
    const { code, text, err } = await place.sh(`torc bench --json ${flags}`, port);
    assert.notEqual(text, '', err);
    return { code, result: JSON.parse(text) as Result };
  }

  before(async () => {
    port = await place.node();
  });
  after(() => place.remove());

  test('sends exactly --requests requests, no read misses after --fill, and the keys remain afterwards', async () => {
    const { code, result } = await bench('--keys 50 --fill --verify --requests 2000 --time 60s --distribution zipfian');
    assert.equal(code, 0);
    assert.deepEqual([result.all.answered, result.missed, result.wrong, result.stopped], [2000, 0, 0, false]);
    assert.ok(result.reads.answered > 800 && result.reads.answered < 1200, String(result.reads.answered));
    assert.equal((await place.sh('torc scan --prefix torc-bench: --count', port)).text, '50\n');
  });

  test('prints the verification result last with --verify', async () => {
    const lastLine = async (flags: string): Promise<string | undefined> =>
      (await place.sh(`torc bench --keys 1 --requests 10 ${flags}`, port)).text.trimEnd().split('\n').at(-1);
    assert.equal(await lastLine('--reads 100 --verify'), 'verified: 10 reads checked, all correct');
    assert.equal(await lastLine('--reads 0 --verify'), 'not verified: no read found a value to check');
    await place.sh('torc put torc-bench:0 garbage', port);
    assert.equal(await lastLine('--reads 100 --verify'), 'verification failed: 10 incorrect values in 10 reads');
  });

  test('--verify detects a value that belongs to another key', async () => {
    await place.sh('torc get torc-bench:1 | torc put torc-bench:0', port);
    const { code, result } = await bench('--keys 1 --reads 100 --requests 10 --verify');
    assert.deepEqual([code, result.wrong], [1, 10]);
    assert.equal(result.wrongExamples[0], 'torc-bench:0: its value belongs to key 1');
  });

  test('reports the requests that were never sent when the node cannot sustain --rate', async () => {
    const { result } = await bench('--keys 10 --rate 5000000 --time 500ms --connections 1 --pipeline 2');
    assert.ok(result.neverBegun > 100_000, String(result.neverBegun));
  });

  test('Ctrl-C stops the run and prints the results so far', async () => {
    const running = new TorcCliProcess(place.folder, [
      'bench',
      '--port',
      String(port),
      '--time',
      '10m',
      '--keys',
      '10',
    ]);
    const before = await place.sh('torc info stats --json | jq -r .stats.total_commands_processed', port);
    let now = before;
    while (Number(now.text) < Number(before.text) + 500) {
      now = await place.sh('torc info stats --json | jq -r .stats.total_commands_processed', port);
    }
    running.child.kill('SIGINT');
    await running.waitForOutput(/^stopped after [\d.]+ s/m);
    await running.waitForOutput(/^all +[\d,]+ /m);
    assert.equal(await running.ended, 0);
  });

  test('exits with 2 for invalid options or an unreachable node', async () => {
    for (const flags of ['--reads 101', '--value-bytes 5', '--distribution normal', '--keys 0', '--rate 0']) {
      assert.equal((await place.sh(`torc bench ${flags}`, port)).code, 2, flags);
    }
    assert.equal((await place.sh('torc bench', 1)).code, 2);
  });
});
