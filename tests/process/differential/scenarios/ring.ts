/** Compares commands whose keys are in many slots. */
import { createHash } from 'node:crypto';
import { ReplyComparer, type Scenario } from '../scenario.ts';

export const CROSS_SLOT_SCENARIO: Scenario = {
  name: 'multi-key commands across slots',
  async run(context) {
    using judge = await ReplyComparer.open(context);
    await judge.same('FLUSHALL');
    const pairs: string[] = [];
    const keys: string[] = [];
    for (let n = 0; n < 500; n += 1) {
      pairs.push(`k:${n}`, `v${n}`);
      keys.push(`k:${n}`);
    }
    await judge.same('MSET', ...pairs, 'k:7', 'the later one');
    await judge.same('MGET', ...keys, 'none', 'k:7');
    await judge.same('EXISTS', ...keys, 'k:1', 'none');
    await judge.same('TOUCH', ...keys, 'none');
    await judge.same('DBSIZE');
    await judge.same('DEL', ...keys.slice(0, 200), 'k:1', 'none', 'k:200', 'k:200');
    await judge.same('UNLINK', ...keys.slice(190, 300), 'k:290');
    await judge.same('DBSIZE');
    await judge.same('MSET', 'one');
    await judge.same('MSET', 'a', '1', 'b');
    await judge.same('GETRANGE', 'k:400', '1', '-1');
    await judge.same('SETEX', 'timed', '1000', 'v');
    await judge.same('PSETEX', 'timed', '0', 'v');
    await judge.same('TTL', 'timed');
    await judge.same('EXPIRETIME', 'timed');
    await judge.same('MEMORY', 'USAGE', 'none');
    await judge.same('PUBSUB', 'NUMSUB', 'k:1', 'k:2');
    await judge.same('FLUSHALL');
    await judge.same('DBSIZE');
  },
};

export const RING_SCRIPTS_SCENARIO: Scenario = {
  name: 'a loaded script runs on every leader',
  async run(context) {
    using judge = await ReplyComparer.open(context);
    const source = "return {redis.call('incrby', KEYS[1], ARGV[1]), redis.call('del', KEYS[1])}";
    const sha = createHash('sha1').update(source).digest('hex');
    await judge.same('SCRIPT', 'LOAD', source);
    for (let n = 0; n < 20; n += 1)
      await judge.same('EVALSHA', n % 2 === 0 ? sha : sha.toUpperCase(), '1', `k:${n}`, `${n}`);
    await judge.same('SCRIPT', 'KILL');
    await judge.same('FUNCTION', 'KILL');
    await judge.same('SCRIPT', 'FLUSH');
    await judge.same('EVALSHA', sha, '1', 'k:0', '1');
  },
};
