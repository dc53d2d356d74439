/** One scripted schedule for each rule of rows that random runs rarely reach. Each scenario judges only replies. */
import { InvariantError } from '@torc/base/assert';
import { CodecError } from '@torc/base/errors';
import type { PlantedBug } from '@torc/base/ports/probe';
import { TransactionRing, UNSHARDED_DB } from './transaction-ring.ts';

const SELECT = `SELECT ${UNSHARDED_DB}`;
const CREATE = 'FT.CREATE i SCHEMA color TAG INDEXMISSING body TAG SORTABLE UNF NOINDEX';
const FILL = "for n = 1, 80 do redis.call('HSET', 'big' .. n, 'color', 'red', 'body', string.rep('x', 250000)) end";

export type SearchScenarioName = 'documents change during a build' | 'a field expires' | 'a write fills its append';

const SEARCH_SCENARIOS: Readonly<Record<SearchScenarioName, (ring: TransactionRing) => Promise<void>>> = {
  async 'documents change during a build'(ring) {
    const keys = Array.from({ length: 100 }, (_, n) => `d${n}`);
    await ring.ask(ring.bystander, SELECT, ...keys.map((key) => `HSET ${key} color red`), CREATE);
    ring.send(ring.bystander, SELECT, countOf('*'));
    for (const key of keys) {
      ring.send(ring.bystander, SELECT, `HSET ${key} color tan`);
      await ring.world.pass(2);
    }
    await ring.world.pass(1000);
    ring.expect('the new color', await ring.ask(ring.bystander, SELECT, countOf('@color:{tan}')), '100');
  },

  async 'a field expires'(ring) {
    await ring.ask(ring.bystander, SELECT, CREATE, 'HSET d color red other 1', countOf('*'));
    // No member may delete the field, which would bring a new row.
    for (const { running } of ring.world.members) await ring.world.settle(running.node.collector.close());
    for (const { running } of ring.world.members) running.node.backgroundWriter.expire = () => 'refused';
    await ring.ask(ring.bystander, SELECT, 'HPEXPIRE d 200 FIELDS 1 color');
    await ring.world.pass(3000);
    ring.expect('the old color', await ring.ask(ring.bystander, SELECT, countOf('@color:{red}')), '0');
    ring.expect('no color', await ring.ask(ring.bystander, SELECT, `${countOf('ismissing(@color)')} DIALECT 2`), '1');
  },

  async 'a write fills its append'(ring) {
    await ring.ask(ring.bystander, SELECT, CREATE, countOf('*'));
    ring.expect('the write', await ring.ask(ring.bystander, SELECT, ['EVAL', `${FILL} return 1`, '0']), '1');
    ring.expect('the documents', await ring.ask(ring.bystander, SELECT, countOf('@color:{red}')), '80');
  },
};

export async function runSearchScenario(
  name: SearchScenarioName,
  seed: number,
  planted: readonly PlantedBug[],
): Promise<readonly string[]> {
  const ring = await new TransactionRing(seed, planted, [], { engineScale: 65_536 }).start();
  try {
    await SEARCH_SCENARIOS[name](ring);
  } catch (error) {
    if (!(error instanceof InvariantError || error instanceof CodecError)) throw error;
    ring.violations.push(`a member has stopped: ${error.message}`);
  }
  return ring.violations;
}

function countOf(query: string): string {
  return `FT.SEARCH i ${query} LIMIT 0 0`;
}
