/**
 * Scripted schedules in which a key is deleted while its only write is an undelivered hint. Each scenario judges only
 * replies. The seed selects the layout, and the reason why the hint is late.
 */
import type { PlantedBug } from '@torc/base/ports/probe';
import type { SimMember } from '../cluster/sim-member.ts';
import { type CommandLine, TransactionRing } from '../workloads/transaction-ring.ts';

const FAILOVER_MS = 3000;

/** The number of seeds after which the combinations repeat. */
export const LATE_HINT_SEEDS = 6;

interface Stage {
  readonly ring: TransactionRing;
  readonly db: number;
  /** A follower of the keys with the hash tag `ring.keys.x`, and their leader. */
  readonly holder: SimMember;
  readonly leader: SimMember;
  /** Sends commands for the database, and returns the last reply. */
  readonly ask: (member: SimMember, ...commands: readonly CommandLine[]) => Promise<string>;
  /** Makes the holder accept writes of these keys, which it cannot deliver until the returned function is called. */
  readonly strand: (keys: readonly string[]) => Promise<() => Promise<void>>;
}

export type LateHintScenarioName =
  | 'missing keys are deleted before their hints arrive'
  | 'a small flush precedes the hints of unknown keys'
  | 'a member that is cut off is asked to flush';

/** Pipelines that delete the missing key `K`, with their last replies. `OTHER` is a missing key in another slot. */
const DELETIONS: readonly (readonly [commands: string, reply: string])[] = [
  ['DEL K', '0'],
  ['UNLINK K OTHER', '0'],
  ['DELEX K', '0'],
  ['GETDEL K', 'null'],
  ['GETEX K EXAT 1', 'null'],
  ['EXPIRE K 0', '0'],
  ['PEXPIREAT K 1', '0'],
  ['MULTI; DEL K; EXEC', '0'],
  ['MULTI; GETDEL K; INCR OTHERn; EXEC', 'null 1'],
  ["EVAL return(redis.call('DEL',KEYS[1])) 1 K", '0'],
  ["EVAL return(redis.call('DEL',KEYS[1],KEYS[2])) 2 OTHER K", '0'],
  ['SINTERSTORE K Knone', '0'],
  ['SUNIONSTORE K OTHER', '0'],
  ['ZUNIONSTORE K 1 Knone', '0'],
  ['ZRANGESTORE K Knone 0 -1', '0'],
  ['GEOSEARCHSTORE K Knone FROMLONLAT 0 0 BYRADIUS 1 m', '0'],
  ['SORT Knone STORE K', '0'],
  ['BITOP AND K Knone', '0'],
  ['TORC.LEVEL WRITE one; DEL K', '0'],
];

/** These delete nothing, or only under a condition, so the hinted write must stay. */
const NON_DELETIONS: readonly string[] = [
  'EXPIRE K 100',
  'EXPIRE K 0 XX',
  'DELIFEQ K other',
  'RENAME K Kto',
  'ZADD K XX 1 a',
  'LPOP K',
  'HDEL K a',
  'GETEX K EX 100',
];

export const LATE_HINT_SCENARIOS: Readonly<Record<LateHintScenarioName, (stage: Stage) => Promise<void>>> = {
  async 'missing keys are deleted before their hints arrive'({ ring, leader, ask, strand }) {
    const { x, y } = ring.keys;
    const lines = (commands: string, key: string): string[] =>
      commands
        .replaceAll(/\bK(?!EYS)/g, key)
        .replaceAll('OTHER', y)
        .split('; ');
    const deleted = DELETIONS.map((_, at) => `${x}deleted${at}`);
    const kept = NON_DELETIONS.map((_, at) => `${x}kept${at}`);
    await ask(leader, `SET ${deleted[0]} first`, `DEL ${deleted[0]}`);
    const deliver = await strand([...deleted, ...kept]);
    for (const [at, [commands, reply]] of DELETIONS.entries())
      ring.expect(`the reply to ${commands}`, await ask(leader, ...lines(commands, deleted[at] as string)), reply);
    for (const [at, command] of NON_DELETIONS.entries()) await ask(leader, ...lines(command, kept[at] as string));
    await deliver();
    for (const [at, [commands]] of DELETIONS.entries())
      ring.expect(`the key after ${commands}`, await ask(leader, `GET ${deleted[at]}`), 'null');
    for (const [at, command] of NON_DELETIONS.entries())
      ring.expect(`the key after ${command}`, await ask(leader, `GET ${kept[at]}`), 'old');
  },

  async 'a small flush precedes the hints of unknown keys'({ ring, db, leader, holder, ask, strand }) {
    const forms = [['FLUSHDB'], ['TORC.LEVEL WRITE one', 'FLUSHALL ASYNC'], ['MULTI', 'FLUSHDB', 'EXEC']];
    // A transaction cannot flush a sharded database.
    for (const [at, form] of forms.slice(0, db === 0 ? 2 : 3).entries()) {
      const [before, after] = [`${ring.keys.x}before${at}`, `${ring.keys.x}after${at}`];
      const deliver = await strand([before]);
      ring.expect(`the reply to ${form.join('; ')}`, await ask(leader, ...form), 'OK');
      await ring.world.pass(100);
      const isUp = holder.server !== undefined;
      if (isUp) await ask(holder, 'TORC.LEVEL WRITE one', `SET ${after} new`);
      await deliver();
      ring.expect(`the keys after ${form.join('; ')}`, await ask(leader, 'KEYS *'), isUp ? after : '');
      ring.expect('DBSIZE', await ask(leader, 'DBSIZE'), isUp ? '1' : '0');
    }
  },

  async 'a member that is cut off is asked to flush'({ ring, db, leader, holder, ask }) {
    const key = `${ring.keys.x}unseen`;
    // The holder's side has a replica of every partition, and the leaders of some.
    const far = ring.world.replicasOf({ db, key }).filter((one) => one !== holder);
    ring.world.network.isolate(far.map(({ host }) => host));
    await ring.world.pass(FAILOVER_MS);
    for (const level of ['quorum', 'sloppy', 'one']) {
      ring.expect('the reply to SET', await ask(leader, `SET ${key} 1`), 'OK');
      const reply = await ask(holder, `TORC.LEVEL WRITE ${level}`, 'FLUSHDB');
      if (reply === 'OK') ring.expect('the key after a flush', await ask(leader, `GET ${key}`), 'null');
      else ring.expect('the error', /flush needs the leaders/.test(reply) ? 'explained' : reply, 'explained');
    }
  },
};

export async function runLateHintScenario(
  name: LateHintScenarioName,
  seed: number,
  planted: readonly PlantedBug[],
): Promise<readonly string[]> {
  const ring = await new TransactionRing(seed, planted).start();
  const { world } = ring;
  const db = seed % 2;
  const [leader, holder] = world.replicasOf({ db, key: ring.keys.x }) as [SimMember, SimMember];
  const ask: Stage['ask'] = (member, ...commands) => ring.ask(member, `SELECT ${db}`, ...commands);
  const reason = (['cut off', 'just cut off', 'down'] as const)[(seed >> 1) % 3];
  const strand: Stage['strand'] = async (keys) => {
    const cut = world.network.isolate([holder.host]);
    if (reason !== 'just cut off') await world.pass(FAILOVER_MS);
    const level = reason === 'just cut off' ? 'one' : 'sloppy';
    const reply = await ask(holder, `TORC.LEVEL WRITE ${level}`, ...keys.map((key) => `SET ${key} old`));
    ring.expect('the reply to a hinted write', reply, 'OK');
    if (reason === 'down') holder.crash('process');
    return async () => {
      cut.heal();
      if (reason === 'down') await world.settle(holder.start());
      await world.pass(2 * FAILOVER_MS);
    };
  };
  await LATE_HINT_SCENARIOS[name]({ ring, db, holder, leader, ask, strand });
  return ring.violations;
}
