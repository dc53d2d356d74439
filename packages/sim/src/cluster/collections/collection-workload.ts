/**
 * The workload on collections in a cluster run, and its checks:
 *
 * 1. The transactions on each pair of keys are linearizable. Clients move on to a new pair before its history becomes
 *    expensive to check. Old pairs stay until the end, so that a late loss is noticed.
 * 2. The job queues neither lose nor repeat an element.
 * 3. No reply reports a broken tree, and after healing every replica has valid trees and no unreachable page.
 */
import { LWW_DB, CUSTOM_REPLICA_COUNT_DB } from '../buckets.ts';
import { JobQueueChecker } from '../../checkers/job-queue.ts';
import type { CallLog } from '../call-log.ts';
import type { ClusterWorld } from '../cluster-world.ts';
import type { ClusterPlan, CollectionWorkloadPlan, WorkloadPlan } from '../plan.ts';
import type { SimConnection } from '../sim-connection.ts';
import type { SimRandom } from '../../random.ts';
import { CollectionClient } from './collection-client.ts';
import { type CollectionType, commandsToReadWholeKey } from './command-generator.ts';
import { describeTransaction, findLinearization, type Transaction } from './transaction-history.ts';
import type { CommandArgs } from './model/keyspace.ts';
import { BLMOVE_SOURCE_KEY, keyPairNames, BLPOP_QUEUE_KEYS, BLMOVE_DESTINATION_KEY } from './key-names.ts';
import { sendCommands, type CommandBatch, type CommandBatchResult } from './send.ts';
import { checkStoredCollections } from './stored-trees.ts';

/** Two keys of one type. */
export interface KeyPair {
  readonly db: number;
  readonly type: CollectionType;
  readonly keys: readonly [string, string];
  readonly history: Transaction[];
}

const MAX_TRANSACTIONS = 50;
const MAX_UNKNOWN = 3;
const LAST_READ_MS = 10_000;

export class CollectionWorkload {
  readonly plan: CollectionWorkloadPlan;
  readonly workload: WorkloadPlan;
  /** Whether the two keys of a pair are in different slots. */
  readonly crossesSlots: boolean;
  readonly world: ClusterWorld;
  readonly queues: Readonly<Record<'popped' | 'moved', JobQueueChecker>> = {
    popped: new JobQueueChecker(),
    moved: new JobQueueChecker(),
  };
  /** The number of operations by outcome, and of histories by verdict. */
  readonly counts: Record<string, number> = {};
  readonly #log: CallLog;
  readonly #random: SimRandom;
  readonly #databases: readonly number[];
  readonly #pairs: KeyPair[] = [];
  /** The pairs in use. With only two, clients often contend. */
  readonly #current: (KeyPair | undefined)[] = [undefined, undefined];

  constructor(
    { workload, shape }: ClusterPlan,
    plan: CollectionWorkloadPlan,
    world: ClusterWorld,
    log: CallLog,
    random: SimRandom,
  ) {
    this.plan = plan;
    this.workload = workload;
    this.crossesSlots = workload.transactions !== undefined;
    this.world = world;
    this.#log = log;
    this.#random = random;
    this.#databases = [LWW_DB, LWW_DB, shape.otherCopies === undefined ? LWW_DB : CUSTOM_REPLICA_COUNT_DB];
  }

  async run(): Promise<void> {
    const names = Array.from({ length: this.plan.clients }, (_, n) => `k${n}`);
    await Promise.all(names.map((name) => new CollectionClient(name, this, this.#random.fork(name)).run()));
  }

  pickPair(random: SimRandom): KeyPair {
    const place = random.below(this.#current.length);
    const pair = this.#current[place];
    const unknown = pair?.history.filter(({ results }) => results === undefined).length ?? 0;
    if (pair !== undefined && pair.history.length < MAX_TRANSACTIONS && unknown < MAX_UNKNOWN) return pair;
    const type = random.pick(this.plan.types);
    const fresh: KeyPair = {
      db: random.pick(this.#databases),
      type,
      keys: keyPairNames(type, this.#pairs.length, this.crossesSlots),
      history: [],
    };
    this.#pairs.push(fresh);
    this.#current[place] = fresh;
    return fresh;
  }

  /** Sends commands, and notes them in the trace. */
  async send(client: string, connection: SimConnection, sending: CommandBatch): Promise<CommandBatchResult> {
    const invoked = this.#log.now();
    const sent = await sendCommands(connection, sending);
    const { commands, outcome, code } = sent;
    const results = outcome === 'applied' ? sent.results : [outcome, code ?? null];
    const noted = { client: `${client} ${sending.form} ${sending.level}`, commands, results, invoked };
    const replied = this.#log.now();
    this.world.trace.note(() => describeTransaction({ ...noted, replied }));
    this.#count(outcome);
    return sent;
  }

  /** Like `send`, and adds to the pair's history. `watched` is a read whose reply must still hold. */
  async transact(
    client: string,
    connection: SimConnection,
    pair: KeyPair,
    sending: CommandBatch,
    watched?: CommandBatchResult,
  ): Promise<CommandBatchResult> {
    const invoked = this.#log.now();
    const sent = await this.send(client, connection, sending);
    const commands = [...(watched?.commands ?? []), ...sent.commands];
    const results = sent.outcome === 'applied' ? [...(watched?.results ?? []), ...sent.results] : undefined;
    if (sent.outcome !== 'rejected')
      pair.history.push({ client, commands, results, invoked, replied: this.#log.now() });
    return sent;
  }

  /** Reads every key once more, and checks the queues and the stored trees. The ring must have healed. */
  async checkFinalState(): Promise<string[]> {
    const violations: string[] = [];
    const read = async (db: number, command: CommandArgs, pair?: KeyPair): Promise<CommandArgs> => {
      const connection = this.#random.pick(this.world.members).connect();
      const sending = {
        db,
        keys: [],
        level: 'strict',
        form: 'alone',
        commands: [command],
        timeoutMs: LAST_READ_MS,
      } as const;
      const asked =
        pair === undefined ? this.send('last', connection, sending) : this.transact('last', connection, pair, sending);
      const { outcome, code = outcome, results } = await this.world.settle(asked);
      connection.close();
      if (outcome !== 'applied') violations.push(`after healing: [${command.join(' ')}] fails: ${code}`);
      return (results[0] ?? []) as CommandArgs;
    };
    for (const pair of this.#pairs) {
      for (const command of pair.keys.flatMap((key) => commandsToReadWholeKey(pair.type, key)))
        await read(pair.db, command, pair);
    }
    const list = (key: string): Promise<CommandArgs> => read(LWW_DB, ['LRANGE', key, '0', '-1']);
    const { popped, moved } = this.queues;
    const lost = [
      ...popped.check([...(await list(BLPOP_QUEUE_KEYS[0])), ...(await list(BLPOP_QUEUE_KEYS[1]))], []),
      ...moved.check(await list(BLMOVE_SOURCE_KEY), await list(BLMOVE_DESTINATION_KEY)),
    ];
    return [...violations, ...lost.map((what) => `job queue: ${what}`), ...(await checkStoredCollections(this.world))];
  }

  checkHistories(): string[] {
    return this.#pairs.flatMap(({ db, keys, history }) => {
      const judged = findLinearization(history);
      this.#count(`histories ${judged.verdict}`);
      if (judged.verdict === 'undecided') return [`key ${db}/${keys[0]}: the search for a linearization is undecided`];
      return judged.verdict === 'illegal' ? [`key ${db}/${keys[0]}: not linearizable\n${judged.explanation}`] : [];
    });
  }

  #count(name: string): void {
    this.counts[name] = (this.counts[name] ?? 0) + 1;
  }
}
