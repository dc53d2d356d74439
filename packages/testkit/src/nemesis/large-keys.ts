/**
 * The large collections and the large string of one hash tag, the transactions and scripts that use them, and the
 * checks of their results.
 *
 * 1. Every write leaves the sizes of the collections as they were, so the right reply is known whatever the outcomes of
 *    earlier writes, and a partial write is visible in the next read.
 * 2. Every transaction and script increments a counter of its own, which shows how often it has run.
 */
import { isDeepStrictEqual } from 'node:util';
import { ErrorReply, type Reply, replyToText } from '../clients/reply-reader.ts';
import { until } from '../until.ts';
import type { CommandCallOutcome, NemesisClient } from './client.ts';
import { sendConcurrentReads } from './concurrent-reads.ts';

type Words = readonly string[];
type Plain = string | number | null | readonly Plain[];
type Client = Pick<NemesisClient, 'ask' | 'askAll'>;

const CHUNK = 4000;
const HEAL_MS = 120_000;
/** Longer than any run, plus the jumps of its clocks. */
const TTL_SECONDS = '1000000';
/** The first and the last element of the list. */
const MARKER = 'marker';

/** The string is long enough to move into pages in slices. Each call writes its id at these offsets. */
const TEXT_BYTES = 2_500_000;
const ID_OFFSETS = [0, 2044, TEXT_BYTES - 8];
const NO_ID = '00000000';

/** Appends a chunk unless an earlier attempt has. */
const APPEND = `if redis.call('LLEN', KEYS[1]) == tonumber(ARGV[1]) then redis.call('RPUSH', KEYS[1], unpack(ARGV, 2)) end
return 1`;
const REPLACE_MARKERS = `local removed = redis.call('LREM', KEYS[1], 0, '${MARKER}')
redis.call('LPUSH', KEYS[1], '${MARKER}')
return {removed, redis.call('RPUSH', KEYS[1], '${MARKER}'), redis.call('HINCRBY', KEYS[2], ARGV[1], 1)}`;
const COUNT_MEMBERS = `return {#redis.call('SMEMBERS', KEYS[1]), redis.call('HINCRBY', KEYS[2], ARGV[1], 1)}`;

export const LARGE_COLLECTION_OPERATIONS = [
  'ZUNIONSTORE in MULTI',
  'SETRANGE in MULTI',
  'LREM in a script',
  'SMEMBERS in a script',
  'SADD',
  'LRANGE',
] as const;

export type LargeCollectionOperation = (typeof LARGE_COLLECTION_OPERATIONS)[number];

/** The numbers of counted runs that an outcome allows. */
const ALLOWED_RUNS: Readonly<Record<CommandCallOutcome['kind'], readonly number[]>> = {
  answered: [1],
  rejected: [0],
  unreachable: [0],
  unknown: [0, 1],
  wrong: [0, 1],
};

export class LargeCollectionChecker {
  readonly violations: string[] = [];
  readonly #tag: string;
  readonly #size: number;
  readonly #outcomes = new Map<string, CommandCallOutcome['kind']>();
  /** The keys of the SADD calls that have yet to be checked and deleted. */
  readonly #addedSets = new Map<string, CommandCallOutcome['kind']>();
  #lastId = 0;

  /** `size` is that of each sorted set, and a multiple of 400. The other sizes follow from it. */
  constructor(tag: string, size: number) {
    this.#tag = tag;
    this.#size = size;
  }

  /** Creates the collections. The two sorted sets have half of their members in common. */
  async create(client: Client): Promise<void> {
    const size = this.#size;
    const fill = async (
      from: number,
      count: number,
      command: (names: string[], at: number) => Words,
    ): Promise<void> => {
      for (let at = 0; at < count; at += CHUNK) {
        await retryUntilAnswered(client, command(names(from + at, Math.min(CHUNK, count - at)), at));
      }
    };
    const append = (at: number, elements: Words): Words => [
      'EVAL',
      APPEND,
      '1',
      this.#key('list'),
      `${at}`,
      ...elements,
    ];
    await fill(0, size, (some) => ['ZADD', this.#key('a'), ...some.flatMap((name) => ['1', name])]);
    await fill(size / 2, size, (some) => ['ZADD', this.#key('b'), ...some.flatMap((name) => ['1', name])]);
    await fill(0, 2 * size, (some) => ['SADD', this.#key('set'), ...some]);
    await retryUntilAnswered(client, ['SET', this.#key('text'), '0'.repeat(TEXT_BYTES)]);
    await retryUntilAnswered(client, append(0, [MARKER]));
    await fill(0, 8 * size, (some, at) => append(at + 1, some));
    await retryUntilAnswered(client, append(8 * size + 1, [MARKER]));
  }

  /** Makes one call and checks its reply. Returns its outcome, or one for each client of a burst. */
  async call(
    name: LargeCollectionOperation,
    client: Client,
    ports: readonly number[],
  ): Promise<CommandCallOutcome['kind'][]> {
    const size = this.#size;
    const id = String((this.#lastId += 1));
    const script = (source: string, key: string): Words[] => [['EVAL', source, '2', key, this.#key('runs'), id]];
    switch (name) {
      case 'ZUNIONSTORE in MULTI':
        return [await this.#counted(name, client, id, this.#union(id), [1.5 * size, 1, 'OK', 1])];
      case 'LREM in a script':
        return [
          await this.#counted(name, client, id, script(REPLACE_MARKERS, this.#key('list')), [2, 8 * size + 2, 1]),
        ];
      case 'SMEMBERS in a script':
        return [await this.#counted(name, client, id, script(COUNT_MEMBERS, this.#key('set')), [2 * size, 1])];
      case 'SADD':
        return [await this.#addSet(client, id)];
      case 'LRANGE':
        return this.#readBurst(ports);
      case 'SETRANGE in MULTI':
        return [await this.#editText(client, id)];
    }
  }

  /** Checks that no write is visible in part. It may run at any time. Returns whether the reads were answered. */
  async observe(client: Client): Promise<boolean> {
    const size = this.#size;
    const [out, list] = [this.#key('out'), this.#key('list')];
    const answer = await client.askAll([
      ['GET', this.#key('weight')],
      ['ZCARD', out],
      ['ZMSCORE', out, ...[0, size / 2, 1.5 * size - 1].map(nameOf)],
      ['EXPIRE', out, TTL_SECONDS, 'NX'],
      ['LLEN', list],
      ['LINDEX', list, '0'],
      ['LINDEX', list, '-1'],
    ]);
    const weight =
      answer.kind === 'answered' && Array.isArray(answer.reply) ? Number(plain(answer.reply[0] ?? null)) : 0;
    const scores = [weight, 2 * weight, weight].map(String);
    const union = weight === 0 ? [null, 0, [null, null, null]] : [String(weight), 1.5 * size, scores];
    return this.#check('a concurrent read', answer, [...union, 0, 8 * size + 2, MARKER, MARKER]) === 'answered';
  }

  /** Checks how often each call has run. Call it after all faults have healed. */
  async judge(client: Client): Promise<void> {
    await until(`the healed ring reads ${this.#tag}`, HEAL_MS, async () => {
      await this.#removeAddedSets(client);
      return (await this.observe(client)) && this.#addedSets.size === 0;
    });
    for (const [id, outcome] of this.#outcomes) {
      const runs = Number(plain(await retryUntilAnswered(client, ['HGET', this.#key('runs'), id])));
      if (!ALLOWED_RUNS[outcome].includes(runs)) this.#report(`call ${id} was ${outcome}, and ran ${runs} times`);
    }
  }

  /** The call's id is the weight, so that the scores show which call wrote them. */
  #union(id: string): Words[] {
    const out = this.#key('out');
    return [
      ['ZUNIONSTORE', out, '2', this.#key('a'), this.#key('b'), 'WEIGHTS', id, id],
      ['EXPIRE', out, TTL_SECONDS],
      ['SET', this.#key('weight'), id],
      ['HINCRBY', this.#key('runs'), id, '1'],
    ];
  }

  /** BITOP makes the string whole without changing it, and PEXPIRE then moves it into pages again. */
  async #editText(client: Client, id: string): Promise<CommandCallOutcome['kind']> {
    const [text, padded] = [this.#key('text'), id.padStart(NO_ID.length, '0')];
    this.#check('BITOP', await client.ask(['BITOP', 'OR', text, text]), TEXT_BYTES);
    this.#check('PEXPIRE', await client.ask(['PEXPIRE', text, `${TTL_SECONDS}000`]), 1);
    const commands = [
      ...ID_OFFSETS.map((offset) => ['SETRANGE', text, String(offset), padded]),
      ['SET', this.#key('text-id'), padded],
      ['HINCRBY', this.#key('runs'), id, '1'],
    ];
    return this.#counted('SETRANGE in MULTI', client, id, commands, [...ID_OFFSETS.map(() => TEXT_BYTES), 'OK', 1]);
  }

  /** Like `observe`, for the string. */
  async observeText(client: Client): Promise<boolean> {
    const text = this.#key('text');
    const answer = await client.askAll([
      ['GET', this.#key('text-id')],
      ['STRLEN', text],
      ...ID_OFFSETS.map((offset) => ['GETRANGE', text, String(offset), String(offset + NO_ID.length - 1)]),
    ]);
    const id = answer.kind === 'answered' && Array.isArray(answer.reply) ? plain(answer.reply[0] ?? null) : null;
    const right = [id, TEXT_BYTES, ...ID_OFFSETS.map(() => id ?? NO_ID)];
    return this.#check('a concurrent read of the string', answer, right) === 'answered';
  }

  async #counted(
    name: string,
    client: Client,
    id: string,
    commands: Words[],
    right: Plain,
  ): Promise<CommandCallOutcome['kind']> {
    const outcome = this.#check(`call ${id} (${name})`, await client.askAll(commands), right);
    this.#outcomes.set(id, outcome);
    return outcome;
  }

  /** The key is new, so a second run would reply 0. */
  async #addSet(client: Client, id: string): Promise<CommandCallOutcome['kind']> {
    const [key, count] = [this.#key(`added${id}`), 1.25 * this.#size];
    const outcome = this.#check(`call ${id} (SADD)`, await client.ask(['SADD', key, ...names(0, count)]), count);
    this.#addedSets.set(key, outcome);
    await this.#removeAddedSets(client);
    return outcome;
  }

  async #removeAddedSets(client: Client): Promise<void> {
    for (const [key, outcome] of this.#addedSets) {
      const answer = await client.askAll([
        ['SCARD', key],
        ['DEL', key],
      ]);
      if (answer.kind === 'wrong') this.#report(`deleting ${key}: ${answer.text}`);
      if (answer.kind === 'unknown') this.#addedSets.set(key, 'unknown');
      if (answer.kind !== 'answered') return;
      const [count] = answer.reply as number[];
      const isRight = ALLOWED_RUNS[outcome].some((runs) => count === runs * 1.25 * this.#size);
      if (!isRight) this.#report(`the SADD to ${key} was ${outcome}, and left ${count} members`);
      this.#addedSets.delete(key);
    }
  }

  async #readBurst(ports: readonly number[]): Promise<CommandCallOutcome['kind'][]> {
    const count = 0.4 * this.#size;
    const command = ['LRANGE', this.#key('list'), '1', String(count)];
    const answers = await sendConcurrentReads(ports, this.#size / 400, command, names(0, count));
    return answers.map((answer) => this.#check('LRANGE', answer, null));
  }

  #check(what: string, answer: CommandCallOutcome, right: Plain): CommandCallOutcome['kind'] {
    if (answer.kind === 'wrong') this.#report(`${what}: ${answer.text}`);
    if (answer.kind === 'answered' && !isDeepStrictEqual(plain(answer.reply), right)) {
      this.#report(`${what} got ${JSON.stringify(plain(answer.reply))} instead of ${JSON.stringify(right)}`);
    }
    return answer.kind;
  }

  #report(text: string): void {
    this.violations.push(`${new Date().toISOString()} ${this.#tag}: ${text}`);
  }

  #key(name: string): string {
    return `{${this.#tag}}${name}`;
  }
}

/** Repeats an idempotent command until it is answered. */
async function retryUntilAnswered(client: Client, command: Words): Promise<Reply> {
  const { reply } = await until(`the ring answers ${command[0]}`, HEAL_MS, async () => {
    const answer = await client.ask(command);
    if (answer.kind === 'wrong') throw new Error(answer.text);
    return answer.kind === 'answered' ? answer : undefined;
  });
  return reply;
}

function plain(reply: Reply): Plain {
  if (Array.isArray(reply)) return reply.map(plain);
  if (reply instanceof ErrorReply) return `error: ${reply.message}`;
  return reply === null || typeof reply === 'number' ? reply : replyToText(reply);
}

function nameOf(index: number): string {
  return `m${index}`;
}

function names(from: number, count: number): string[] {
  return Array.from({ length: count }, (_, at) => nameOf(from + at));
}
