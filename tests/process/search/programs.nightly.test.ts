/** Runs the programs that need JSON and search, with only a host and a port configured, on rings of both layouts. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { fetchTorcProcessStatus, RING_LAYOUTS, TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';
import { empty, forwardEverything, LIMIT_MS, outputOf } from '../clients/frameworks.ts';
import { installPrograms } from '../clients/installed.ts';
import { LineProgram } from '../clients/line-program.ts';

const [python, node] = [installPrograms('python-search'), installPrograms('node')];

const PROGRAMS = {
  LangGraph: [python, 'venv/bin/python', 'langgraph-programs.py'],
  LangChain: [python, 'venv/bin/python', 'langchain-programs.py'],
  RedisVL: [python, 'venv/bin/python', 'redisvl-programs.py'],
  'Redis OM for Python': [python, 'venv/bin/python', 'redis-om-programs.py'],
  'Redis OM for Node': [node, process.execPath, 'redis-om.mjs'],
} as const;

for (const layout of RING_LAYOUTS) {
  describe(`in the ${layout} layout`, { skip: skipUnlessTorc }, () => {
    let ring: TorcRing;
    before(async () => (ring = await TorcRing.start({ layout })));
    after(() => ring[Symbol.asyncDispose]());

    for (const [name, [language, ...argv]] of Object.entries(PROGRAMS)) {
      test(`${name} works`, { skip: language.missing }, async () => {
        await empty(ring);
        assert.equal(await outputOf(language, ring, ...argv), 'done');
      });
    }

    test('LangGraph loses no checkpoint while a leader is killed', { skip: python.missing }, async () => {
      await empty(ring);
      await forwardEverything(ring, 1);
      using graph = new LineProgram(python.folder, ['venv/bin/python', 'langgraph-steps.py', String(ring.ports[0])]);
      const finished: string[] = [];
      const runUntil = async (count: number): Promise<void> => {
        for (let attempt = 0; finished.length < count; attempt += 1) {
          assert.ok(attempt < 300, 'the graph keeps failing');
          const reply = await graph.ask('run');
          if (reply !== 'failed') finished.push(reply);
        }
      };
      await runUntil(10);
      const victim = await until('another node than the first leads database 0', LIMIT_MS, async () => {
        const statuses = await Promise.all(ring.nodes.map(fetchTorcProcessStatus));
        const className = layout === 'sharded' ? 'default' : 'unsharded';
        const leader = statuses[0]?.ring?.classes.find(({ name }) => name === className)?.leaders[0];
        return ring.nodes.find((_, at) => at > 0 && statuses[at]?.ring?.actor === leader);
      });
      await Promise.all([runUntil(30), victim.kill()]);
      const stored = (await graph.ask('list')).split(' ');
      assert.deepEqual(
        stored.filter((run) => finished.includes(run)),
        finished,
      );
    });
  });
}
