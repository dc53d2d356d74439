/** Seeded writes to a Redis server that is being followed, and the comparison of source and target afterwards. */
import assert from 'node:assert/strict';
import {
  readDatabaseContents,
  FAR_FUTURE_MS,
  type KeyTypeValueAndExpiry,
  sendCommandOrFail,
} from '@torc/testkit/clients/every-type';
import { RawRespClient } from '@torc/testkit/clients/raw-client';

type Words = readonly (string | number)[];

/**
 * Most of these commands give another result if they are lost, repeated or reordered. The keys are few and in different
 * slots, so that replayed commands and copied keys meet. Commands that an older server rejects do no harm.
 */
export class SourceWrites {
  #state: number;

  constructor(seed: number) {
    this.#state = seed;
  }

  /** Sends `count` groups of commands, in databases 0 and 1. */
  async send(client: RawRespClient, count: number): Promise<void> {
    const commands = Array.from({ length: count }, () => this.#group()).flat();
    await Promise.all(commands.map((words) => client.command(...words.map(String))));
  }

  #group(): readonly Words[] {
    const key = (type: string): string => `${type}:${this.#below(6)}`;
    const any = (): string => key(['n', 's', 'l', 'h', 'set', 'z'][this.#below(6)] as string);
    const n = this.#below(50);
    const stream = key('x');
    const groups: readonly (readonly Words[])[] = [
      [['SELECT', n % 2]],
      [['INCRBY', key('n'), n]],
      [['INCR', 'total']],
      [['APPEND', key('s'), n]],
      [['SET', key('s'), n, 'PXAT', FAR_FUTURE_MS]],
      [['MSET', key('s'), n, key('s'), 'm']],
      [['RPUSH', key('l'), n, n + 1]],
      [['LPOP', key('l')]],
      [['LMOVE', key('l'), key('l'), 'LEFT', 'RIGHT']],
      [['SORT', key('l'), 'STORE', key('l')]],
      [['HINCRBY', key('h'), n % 5, 1]],
      [['HINCRBYFLOAT', key('h'), 'float', 0.5]],
      [['HPEXPIREAT', key('h'), FAR_FUTURE_MS, 'FIELDS', 1, n % 5]],
      [['SADD', key('set'), n, n + 1]],
      [['SPOP', key('set')]],
      [['SUNIONSTORE', key('set'), key('set'), key('set')]],
      [['ZINCRBY', key('z'), 0.1, n % 7]],
      [['ZPOPMIN', key('z')]],
      [['GEOADD', 'places', n, n, `place ${n % 4}`]],
      [['PFADD', 'visitors', n]],
      [
        ['XADD', stream, '*', 'n', n],
        ['XGROUP', 'CREATE', stream, 'g', 0],
      ],
      // Valkey does not replicate a consumer that is created by a read without results.
      [
        ['XGROUP', 'CREATECONSUMER', stream, 'g', `c${n % 2}`],
        ['XREADGROUP', 'GROUP', 'g', `c${n % 2}`, 'COUNT', 1, 'STREAMS', stream, '>'],
      ],
      [['PEXPIREAT', any(), FAR_FUTURE_MS + n * 100_000]],
      [['PERSIST', any()]],
      [['RENAME', key('n'), key('n')]],
      [['COPY', key('l'), key('l'), 'DB', n % 2, 'REPLACE']],
      [['MOVE', key('z'), n % 2]],
      [n < 10 ? ['DEL', any(), any()] : ['PING']],
      [['MULTI'], ['DECRBY', key('n'), n], ['INCRBY', key('n'), n], ['EXEC']],
      [['EVAL', "return redis.call('RPUSH', KEYS[1], redis.call('INCR', KEYS[2]))", 2, key('l'), key('n')]],
    ];
    return groups[this.#below(groups.length)] as readonly Words[];
  }

  #below(bound: number): number {
    this.#state = (this.#state * 48_271) % 0x7fffffff;
    return this.#state % bound;
  }
}

/** Reads a database, without the details of streams that an import does not keep, or that Redis 6 lacks. */
async function importedContents(
  port: number,
  db: number,
  hasCounters: boolean,
): Promise<Map<string, KeyTypeValueAndExpiry>> {
  using client = await RawRespClient.connect(port);
  await sendCommandOrFail(client, 'SELECT', db);
  const contents = await readDatabaseContents(client);
  for (const { value } of contents.values()) {
    if (typeof value !== 'object' || !('groups' in value)) continue;
    if (!hasCounters) Object.assign(value, { entriesAdded: '', maxDeletedId: '' });
    for (const group of value.groups.values()) {
      if (!hasCounters) Object.assign(group, { entriesRead: null });
      for (const consumer of group.consumers.values()) Object.assign(consumer, { seenAtMs: '' });
    }
  }
  return contents;
}

async function hasExactExpiries(port: number): Promise<boolean> {
  using client = await RawRespClient.connect(port);
  return typeof (await client.command('PEXPIRETIME', 'any')) === 'number';
}

/** The times at which stream entries were delivered may differ by less than `toleranceMs`. */
export async function assertSameDatabase(
  sourcePort: number,
  targetPort: number,
  db: number,
  targetDb = db,
  toleranceMs = 1,
): Promise<void> {
  const isRedis7 = await hasExactExpiries(sourcePort);
  const [source, target] = await Promise.all([
    importedContents(sourcePort, db, isRedis7),
    importedContents(targetPort, targetDb, isRedis7),
  ]);
  // Redis 6.2 reports only the time that is left, so `readDatabaseContents` rounds its expiries, and the import can be
  // off by 1 ms.
  if (!isRedis7) {
    for (const [key, { expiresAtMs, ...rest }] of target) {
      target.set(key, { ...rest, expiresAtMs: expiresAtMs && Math.round(expiresAtMs / 100_000) * 100_000 });
    }
  }
  assert.ok(source.size > 0, `database ${db} of the source is empty`);
  assert.deepEqual([...target.keys()].sort(), [...source.keys()].sort());
  for (const [key, contents] of source) {
    const expected = pendingEntriesOf(contents);
    for (const [at, entry] of pendingEntriesOf(target.get(key)).entries()) {
      const time = expected[at]?.[1] ?? '';
      if (Math.abs(Number(entry[1]) - Number(time)) < toleranceMs) entry[1] = time;
    }
    assert.deepEqual({ key, ...target.get(key) }, { key, ...contents });
  }
}

function pendingEntriesOf(contents: KeyTypeValueAndExpiry | undefined): string[][] {
  const groups =
    typeof contents?.value === 'object' && 'groups' in contents.value ? contents.value.groups.values() : [];
  return [...groups].flatMap(({ consumers }) => [...consumers.values()].flatMap(({ pending }) => pending));
}
