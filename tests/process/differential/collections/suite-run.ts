/** Sends a suite's batches to both servers, and compares the replies, the keyspace events and the stored data. */
import assert from 'node:assert/strict';
import type { Coverage } from '../coverage.ts';
import { type RespConnection, ConnectionPair, type PairOfReplies } from '../../../support/differential/pair.ts';
import { SeededRandom } from '@torc/testkit/random-choices';
import { formatReplyAsOneLine, type ReplyTree } from '@torc/testkit/clients/reply-tree';
import { RULES } from '../rules.ts';
import { directStep, BatchGenerator, commandsOf, type BatchStep } from './batch.ts';
import type { Suite, CommandWords } from './suite.ts';
import { ALL_KEYS, rowOf, TYPED_SUITES } from './suites.ts';

export interface SuiteRunOptions {
  readonly suite: Suite;
  /** Each batch goes to one of these. */
  readonly torcPorts: readonly number[];
  readonly redisPort: number;
  readonly protocol: 2 | 3;
  readonly seed: number;
  /** Runs with the same seed and different streams send different commands. */
  readonly stream: number;
  readonly commands: number;
  readonly coverage: Coverage;
  readonly comparesEvents: boolean;
  readonly beforeBatch?: () => Promise<void>;
}

/** Throws at the first difference, with the commands of its batch. */
export async function runSuite(options: SuiteRunOptions): Promise<void> {
  const { suite, torcPorts, redisPort, protocol, seed, comparesEvents } = options;
  using pairs = new DisposableStack();
  const open = async (port: number): Promise<ConnectionPair> =>
    pairs.use(await ConnectionPair.open(port, redisPort, protocol));
  const runs: SuiteRun[] = [];
  for (const port of torcPorts) runs.push(new SuiteRun(await open(port), options));
  const subscriber = await open(torcPorts[0] as number);
  await subscriber.send([['FLUSHALL'], ['CONFIG', 'SET', 'notify-keyspace-events', comparesEvents ? 'AEn' : '']]);
  await subscriber.one('PSUBSCRIBE', '__keyevent@*');
  // Pipelined commands may overtake a script until its node has seen it leave its slot (`docs/using/scripts.md`).
  const crossingScript: BatchStep = { way: 'script', calls: ALL_KEYS.map((key) => ['TYPE', key]) };
  if (runs.length > 1) for (const run of runs) await run.compare([crossingScript]);

  const random = new SeededRandom(seed + options.stream * 0x9e3779b9);
  const batches = new BatchGenerator(suite, random);
  let steps = batches.first();
  for (let sent = 0; sent < options.commands;) {
    const run = random.pick(runs);
    const words = steps.flatMap(({ calls }) => calls);
    sent += words.length;
    try {
      await options.beforeBatch?.();
      await run.compare(steps);
      if (comparesEvents) assert.deepEqual(await events(subscriber.torc), await events(subscriber.redis));
      const named = new Set(words.flat());
      steps = batches.next(await run.compareData(ALL_KEYS.filter((key) => named.has(key) || sent >= options.commands)));
    } catch (error) {
      const batch = steps.map(({ way, calls }) => `  ${way}: ${calls.map(shown).join('; ')}`).join('\n');
      assert.fail(`TORC_SEED=${seed} repeats it. ${abridged((error as Error).message)}\nin the batch\n${batch}`);
    }
  }
}

class SuiteRun {
  readonly #pair: ConnectionPair;
  readonly #suite: Suite;
  readonly #coverage: Coverage;

  constructor(pair: ConnectionPair, { suite, coverage }: SuiteRunOptions) {
    this.#pair = pair;
    this.#suite = suite;
    this.#coverage = coverage;
  }

  async compare(steps: readonly BatchStep[]): Promise<void> {
    const replies = await this.#send(steps.flatMap(commandsOf));
    let at = 0;
    for (const step of steps) {
      at += commandsOf(step).length;
      const { torc, redis } = replies[at - 1] as PairOfReplies;
      if (step.way === 'alone') {
        const call = step.calls[0] as CommandWords;
        this.#judge(call, torc, redis);
        const repairs = this.#suite.reconcile?.[rowOf(call)?.name ?? '']?.(call, torc, redis) ?? [];
        if (repairs.length > 0) await this.#send(repairs);
      } else if (torc.parts.length === step.calls.length && redis.parts.length === step.calls.length) {
        step.calls.forEach((call, i) => this.#judge(call, torc.parts[i] as ReplyTree, redis.parts[i] as ReplyTree));
      } else this.#judge([step.way], torc, redis);
    }
  }

  /** Compares the type of every key, and the expiry and the contents of `keys`. Returns the types. */
  async compareData(keys: readonly string[]): Promise<Map<string, string>> {
    const types = new Map<string, string>();
    const replies = await this.#send(ALL_KEYS.map((key) => ['TYPE', key]));
    ALL_KEYS.forEach((key, at) => {
      const { torc, redis } = replies[at] as PairOfReplies;
      this.#judge(['TYPE', key], torc, redis);
      types.set(key, redis.text ?? '');
    });
    const reads = keys.flatMap((key) => [['PEXPIRETIME', key], ...this.#dump(key, types.get(key) as string)]);
    await this.compare(reads.filter((call) => rowOf(call) !== undefined).map(directStep));
    return types;
  }

  #dump(key: string, type: string): readonly CommandWords[] {
    if (type === 'string' && !key.includes('hyperloglog')) return [['GET', key]];
    return [this.#suite, ...TYPED_SUITES].find((suite) => suite.type === type)?.dump(key) ?? [];
  }

  #judge(call: CommandWords, torc: ReplyTree, redis: ReplyTree): void {
    const name = rowOf(call)?.name ?? '';
    this.#coverage.compared(name, redis.kind === '-');
    if (
      formatReplyAsOneLine(torc) === formatReplyAsOneLine(redis) ||
      RULES.get(name)?.allows(torc, redis, call) === true
    )
      return;
    assert.fail(`${shown(call)}\n  torc  ${formatReplyAsOneLine(torc)}\n  redis ${formatReplyAsOneLine(redis)}`);
  }

  #send(commands: readonly CommandWords[]): Promise<PairOfReplies[]> {
    return this.#pair.send(commands.map((words) => words.map((word) => Buffer.from(word, 'latin1'))));
  }
}

/** Returns the events that a subscriber has received since the last call. */
async function events(subscriber: RespConnection): Promise<string[]> {
  const found: string[] = [];
  let [reply] = await subscriber.send([['PING']]);
  while (reply?.parts[0]?.text === 'pmessage') {
    found.push(`${reply.parts[2]?.text} ${reply.parts[3]?.text}`);
    [reply] = await subscriber.send([], 1);
  }
  return found;
}

function shown(call: CommandWords): string {
  return abridged(call.map((word) => (/^[!-~]+$/.test(word) ? word : JSON.stringify(word))).join(' '));
}

function abridged(text: string): string {
  return text.replaceAll(/(long\xfe){3,}/g, (run) => `<${run.length} bytes>`);
}
