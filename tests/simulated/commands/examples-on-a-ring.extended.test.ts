/**
 * Runs the command reference's example of every data command on each node of a sharded ring. The examples of the other
 * commands need a process, and are in `ring-commands.extended.test.ts`.
 */
import assert from 'node:assert/strict';
import { before, describe, test } from 'node:test';
import { EXAMPLES, expectedOutput, isDataCommand } from '../../process/commands/command-examples.ts';
import { replay } from '../../support/transcripts/replay.ts';
import { SimulatedTorc } from '../../support/transcripts/simulated-torc.ts';

describe('data commands on a sharded ring of three', () => {
  let torc: SimulatedTorc;
  before(async () => (torc = await SimulatedTorc.start({ layout: 'sharded' })));

  for (const node of [0, 1, 2]) {
    test(`node ${node + 1} answers every data command as in its documented example`, async () => {
      const server = { connect: () => torc.connect(node) };
      const problems: string[] = [];
      for (const example of EXAMPLES.filter(isDataCommand)) {
        // A ring rejects SWAPDB, as Redis Cluster does.
        if (example.command === 'swapdb') continue;
        const replayed = await replay(server, { title: example.command, tags: [], exchanges: example.exchanges });
        // redis-cli prints both nulls of RESP2 alike.
        const answers = replayed.map(({ actual }) => actual.replaceAll('(nil array)', '(nil)')).join('\n');
        if (!expectedOutput(example).test(answers)) problems.push(`${example.command}\n${answers}`);
      }
      assert.deepEqual(problems, []);
    });
  }
});
