/**
 * Clients that write hashes and JSON documents and search them, while indexes are dropped and built again, the database
 * is flushed, and term files are corrupted.
 *
 * Each *owned* key has one writer, and is retired after a write with an unknown outcome, so its history stays sharp.
 * *Loose* keys also expire, are renamed and get hints. They are checked as returned, and at the end.
 */
import { DamageError } from '@torc/base/errors';
import { isRowBucket } from '@torc/storage/key';
import { nameFilesIn } from '@torc/storage/sstable/names';
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
import { problemOfRows } from '../checkers/index-rows.ts';
import {
  checkSearch,
  type DocumentState,
  type DocumentWrite,
  type SearchObservation,
} from '../checkers/search-history.ts';
import type { SimRandom } from '../random.ts';
import { bytesToText, SEARCH_DB } from './buckets.ts';
import { createBurstPacer } from './bursts.ts';
import type { ClusterWorld } from './cluster-world.ts';
import { type CommandBatch, type CommandBatchResult, sendCommands } from './collections/send.ts';
import type { ClusterPlan } from './plan.ts';
import { interpretReply, isArrayReply, type RespCommand } from './requests.ts';
import { SimShardingOperator } from './sharding-operator.ts';
import type { SimConnection } from './sim-connection.ts';

/** The engines have room for the build records that one step writes. */
export const SEARCH_ENGINE_SCALE = 32;

const CLIENTS = 3;
const KEYS_PER_CLIENT = 12;
const LOOSE_KEYS: readonly string[] = Array.from({ length: 6 }, (_, n) => `h:loose${n}`);
const COLORS = ['red', 'tan', 'sky'] as const;
const MAX_EXPIRY_MS = 300;
/** A flush that has failed may still run for this long, on a node that was paused or cut off. */
const LATE_FLUSH_MS = 20_000;
const SETTLED_WITHIN_MS = 60_000;

const HASH_SCHEMA = 'ON HASH PREFIX 1 h: SCHEMA color TAG version NUMERIC body TEXT';
/** `again` is dropped now and then. */
const INDEXES = [
  { name: 'hashes', prefix: 'h:', definition: HASH_SCHEMA },
  {
    name: 'json',
    prefix: 'j:',
    definition: 'ON JSON PREFIX 1 j: SCHEMA $.color AS color TAG $.version AS version NUMERIC',
  },
  { name: 'again', prefix: 'h:', definition: HASH_SCHEMA },
] as const;

/** Faults and the other clients can cause these, apart from the errors of all commands. */
const INDEX_ERROR = /no such index|Unknown index name|Index already exists|^ERR the ring cannot store search indexes/;

type Index = (typeof INDEXES)[number];
type Query = Pick<SearchObservation, 'query' | 'matches'>;

export class SearchWorkload {
  readonly #plan: ClusterPlan;
  readonly #world: ClusterWorld;
  readonly #random: SimRandom;
  readonly #writes = new Map<string, DocumentWrite[]>();
  readonly #flushes: DocumentWrite[] = [];
  readonly #searches: SearchObservation[] = [];
  #version = 0;

  constructor(plan: ClusterPlan, world: ClusterWorld, random: SimRandom) {
    this.#plan = plan;
    this.#world = world;
    this.#random = random;
  }

  async run(): Promise<void> {
    const { layoutEveryMs } = this.#plan;
    const layouts = new SimShardingOperator(this.#world, this.#random.fork('layouts'), SEARCH_DB);
    if (layoutEveryMs !== undefined) layouts.begin(layoutEveryMs);
    await Promise.all(Array.from({ length: CLIENTS }, (_, n) => this.#runClient(n)));
    await layouts.end();
  }

  /** Call when the ring has healed. */
  async checkFinalState(): Promise<string[]> {
    const world = this.#world;
    let unsettled = await world.settle(this.#finalProblem());
    for (const endMs = world.scheduler.nowMs() + SETTLED_WITHIN_MS; unsettled && world.scheduler.nowMs() < endMs;) {
      world.slack.wake();
      await world.pass(1000);
      unsettled = await world.settle(this.#finalProblem());
    }
    const problems = this.#searches.flatMap((search) => {
      const problem = checkSearch(search, this.#writes, this.#flushes);
      return problem === undefined ? [] : `${search.query} at ${search.sentMs} ms ${problem}`;
    });
    return [...problems.slice(0, 3), ...(unsettled ? [`after healing, ${unsettled}`] : [])].map(
      (one) => `search: ${one}`,
    );
  }

  async #runClient(client: number): Promise<void> {
    const { workload } = this.#plan;
    const random = this.#random.fork(`${client}`);
    const operations = workload.search?.operations ?? 0;
    const untilDue = createBurstPacer(this.#world, workload, random, operations);
    const newKey = (): string => `${random.pick(['h:', 'h:', 'h:{tag}', 'j:'])}${(this.#version += 1)}`;
    const keys = Array.from({ length: KEYS_PER_CLIENT }, newKey);
    for (let done = 0; done < operations; done += 1) {
      await untilDue(done);
      const dice = random.fraction();
      if (dice < 0.5) {
        const some = [...new Set([random.pick(keys), ...(random.chance(0.2) ? [random.pick(keys)] : [])])];
        if (!(await this.#writeOwned(some, random))) for (const key of some) keys[keys.indexOf(key)] = newKey();
      } else if (dice < 0.62) await this.#writeLoose(random);
      else if (dice < 0.97) await this.#search(random.pick(INDEXES), this.#drawQuery(random), random.chance(0.5));
      else if (dice < 0.98) await this.#ask(['FT.DROPINDEX', 'again']);
      else if (dice < (workload.flushes === undefined ? 0.981 : 0.985)) await this.#flush();
      else this.#corruptTermFile(random);
    }
  }

  /** Resolves to false if the outcome is unknown. */
  async #writeOwned(keys: readonly string[], random: SimRandom): Promise<boolean> {
    const states = keys.map(() => (random.chance(0.2) ? undefined : this.#drawState(random)));
    const commands = keys.flatMap((key, at) => commandsToWrite(key, states[at], random));
    const form = commands.length === 1 && random.chance(0.8) ? 'alone' : random.pick(['multi', 'script'] as const);
    const sentMs = this.#world.scheduler.nowMs();
    const { outcome, results } = await this.#send({ form, keys, commands });
    const isCertain = outcome === 'applied' && results.length === commands.length;
    const endedMs = isCertain ? this.#world.scheduler.nowMs() : Infinity;
    for (const [at, key] of keys.entries()) {
      const writes = this.#writes.getOrInsert(key, []);
      if (outcome !== 'rejected') writes.push({ sentMs, endedMs, isCertain, state: states[at] });
    }
    if (isCertain || outcome === 'rejected') return true;
    // A fault can fail one command of a transaction, so a deletion may have happened alone.
    for (const key of keys) this.#writes.get(key)?.push({ sentMs, endedMs, isCertain, state: undefined });
    return false;
  }

  async #writeLoose(random: SimRandom): Promise<void> {
    const [key, other, ms] = [
      random.pick(LOOSE_KEYS),
      random.pick(LOOSE_KEYS),
      String(1 + random.below(MAX_EXPIRY_MS)),
    ];
    const write = commandsToWrite(key, this.#drawState(random), random).at(-1) as string[];
    const hinted = random.pick([
      ['DEL', key],
      ['SET', key, 'a string', 'PX', ms],
    ]);
    const edits = [
      write,
      write,
      ['PEXPIRE', key, ms],
      ['HPEXPIRE', key, ms, 'FIELDS', '1', 'color'],
      ['RENAME', key, other],
    ];
    const isHint = random.chance(0.15);
    await this.#send({ commands: [isHint ? hinted : random.pick(edits)], level: isHint ? 'one' : 'strict' });
  }

  async #flush(): Promise<void> {
    const sentMs = this.#world.scheduler.nowMs();
    const isCertain = (await this.#send({ commands: [['FLUSHDB']] })).outcome === 'applied';
    const endedMs = this.#world.scheduler.nowMs() + (isCertain ? 0 : LATE_FLUSH_MS);
    this.#flushes.push({ sentMs, endedMs, isCertain, state: undefined });
  }

  /** Creates the index if it is missing. Resolves to `undefined` if the search has failed. */
  async #search(index: Index, { query, matches }: Query, hasContent: boolean): Promise<SearchObservation | undefined> {
    const { scheduler, probe } = this.#world;
    const sentMs = scheduler.nowMs();
    const content = hasContent ? ['RETURN', '2', 'color', 'version'] : ['NOCONTENT'];
    const reply = await this.#ask([
      'FT.SEARCH',
      index.name,
      query,
      ...content,
      'LIMIT',
      '0',
      '10000',
      'TIMEOUT',
      '5000',
    ]);
    if (reply instanceof ErrorReply && reply.text.includes('no such index'))
      await this.#ask(['FT.CREATE', index.name, ...index.definition.split(' ')]);
    if (reply === undefined || !isArrayReply(reply)) return undefined;
    const [count, ...items] = reply;
    const hits = items.flatMap((item, at) =>
      item instanceof Uint8Array
        ? { name: bytesToText(item), ...(hasContent && { state: stateOf(items[at + 1]) }) }
        : [],
    );
    const { prefix } = index;
    const search = { query, matches, prefix, sentMs, endedMs: scheduler.nowMs(), count: Number(count), hits };
    probe.reached('judged: searches');
    this.#searches.push(search);
    return search;
  }

  async #finalProblem(): Promise<string | undefined> {
    for (const index of INDEXES) {
      for (const color of COLORS) {
        const found = await this.#search(index, queryOfColor(color), false);
        if (found === undefined) return `the index ${index.name} cannot be searched`;
        for (const key of index.prefix === 'h:' ? LOOSE_KEYS : []) {
          const [stored] = (await this.#send({ commands: [['HGET', key, 'color']] })).results;
          if ((stored === color) !== found.hits.some(({ name }) => name === key))
            return `${key} has the color ${String(stored)}, unlike its entry in ${index.name}`;
        }
      }
    }
    for (const { id, isCorrupted, member } of this.#world.members) {
      try {
        const problem = member && problemOfRows(member.node, SEARCH_DB);
        if (problem !== undefined) return `on ${id} ${problem}`;
      } catch (error) {
        if (!(error instanceof DamageError && isCorrupted)) throw error;
      }
    }
    return undefined;
  }

  #drawState(random: SimRandom): DocumentState {
    return { color: random.pick(COLORS), version: (this.#version += 1) };
  }

  #drawQuery(random: SimRandom): Query {
    const [color, min] = [random.pick(COLORS), this.#version - random.below(60)];
    return random.pick<Query>([
      queryOfColor(color),
      queryOfColor(color),
      { query: `-@color:{${color}}`, matches: (state) => state.color !== color },
      { query: `@version:[${min} +inf]`, matches: ({ version }) => version >= min },
      { query: `@version:[0 ${min}] @color:{${color}}`, matches: (one) => one.version <= min && one.color === color },
    ]);
  }

  #corruptTermFile(random: SimRandom): void {
    const { disk, member } = random.pick(this.#world.members);
    const isTermFile = (path: string): boolean => nameFilesIn([path]).some(({ db }) => isRowBucket(db));
    const files =
      member === undefined ? [] : disk.inspect().filter((file) => isTermFile(file.path) && file.sizeBytes > 0);
    if (files.length === 0) return;
    const { path, sizeBytes } = random.pick(files);
    disk.flipBit(path, random.below(sizeBytes), random.below(8));
  }

  async #send(batch: Pick<CommandBatch, 'commands'> & Partial<CommandBatch>): Promise<CommandBatchResult> {
    const connection = this.#connect();
    const result = await sendCommands(connection, {
      db: SEARCH_DB,
      level: 'strict',
      form: 'alone',
      keys: [],
      ...batch,
    });
    connection.close();
    return result;
  }

  /** Resolves to `undefined` without a reply. The connection reports an error that nothing explains. */
  async #ask(args: readonly string[]): Promise<Reply | undefined> {
    let received: Reply | undefined;
    const parse: RespCommand['parse'] = (reply) => {
      received = reply;
      const isFault = reply instanceof ErrorReply && !INDEX_ERROR.test(reply.text);
      return isFault ? interpretReply({ parse: () => undefined }, reply) : { outcome: 'applied', values: [] };
    };
    const connection = this.#connect();
    await connection.send({ db: SEARCH_DB, level: 'strict' }, [{ args, parse, takesErrors: true }]);
    connection.close();
    return received;
  }

  #connect(): SimConnection {
    const { members } = this.#world;
    const running = members.filter(({ server }) => server !== undefined);
    return this.#random.pick(running.length > 0 ? running : members).connect();
  }
}

function queryOfColor(color: string): Query {
  return { query: `@color:{${color}}`, matches: (state) => state.color === color };
}

/** A long body gives a hash pages. */
function commandsToWrite(key: string, state: DocumentState | undefined, random: SimRandom): string[][] {
  if (state === undefined)
    return [
      random.pick([
        ['DEL', key],
        ['UNLINK', key],
      ]),
    ];
  const body = random.chance(0.1) ? 'word '.repeat(300) : 'word';
  const write = key.startsWith('j:')
    ? ['JSON.SET', key, '$', JSON.stringify({ ...state, body })]
    : ['HSET', key, 'color', state.color, 'version', String(state.version), 'body', body];
  return random.chance(0.1) ? [['DEL', key], write] : [write];
}

/** A field that has expired is missing. */
function stateOf(content: Reply | undefined): DocumentState {
  const texts =
    content !== undefined && isArrayReply(content) ? content.map((one) => bytesToText(one as Uint8Array)) : [];
  const valueOf = (name: string): string => (texts.includes(name) ? (texts[texts.indexOf(name) + 1] as string) : '');
  return { color: valueOf('color'), version: Number(valueOf('version')) };
}
