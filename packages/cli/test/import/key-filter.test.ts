/** Tests what an import passes on to its sink, and what its verification then expects. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { RdbEvent, RdbKey } from '@torc/rdb/events';
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
import { ReplyDecoder } from '@torc/wire/resp/reply-decoder';
import { DatabaseMap } from '../../src/import/database-map.ts';
import { FullBudgetError } from '../../src/import/import-error.ts';
import { KeyFilter } from '../../src/import/key-filter.ts';
import { DISCARDING_SINK, type KeySink } from '../../src/import/key-sink.ts';
import { KeyVerifier } from '../../src/import/key-verifier.ts';
import { KeyWriter } from '../../src/import/key-writer.ts';
import { RepeatedKeys } from '../../src/import/repeated-keys.ts';
import { SourceConnectionError } from '../../src/import/source/server-connection.ts';
import { ImportTally } from '../../src/import/tally.ts';
import { TargetDatabaseChecker } from '../../src/import/target/target-database-checker.ts';
import { ImportTarget } from '../../src/import/target/target.ts';

const KEY: RdbKey = { db: 0, name: Buffer.from('key'), expiresAtMs: undefined };
const BYTES = Buffer.from('x');
const END: RdbEvent = { kind: 'end' };

function filterInto(sink: KeySink, tally = new ImportTally(assert.fail), repeats?: RepeatedKeys): KeyFilter {
  return new KeyFilter(sink, tally, new DatabaseMap(new Map(), undefined), 1024, repeats);
}

async function* sourceOf(events: readonly RdbEvent[], failure?: Error): AsyncGenerator<readonly RdbEvent[]> {
  yield events;
  if (failure !== undefined) throw failure;
}

/** Returns a target that passes each command to `answer`, instead of connecting. */
function fakeTarget(context: TestContext, answer: (words: readonly string[]) => Reply): ImportTarget {
  const target = new ImportTarget({ host: '127.0.0.1', port: 0, credentials: {} }, assert.fail);
  const connection = {
    async send(bytes: Uint8Array, commandCount: number): Promise<Reply[]> {
      const decoder = new ReplyDecoder();
      decoder.push(bytes);
      const nextWords = (): string[] => (decoder.next() as Uint8Array[]).map((word) => Buffer.from(word).toString());
      return Array.from({ length: commandCount }, () => answer(nextWords()));
    },
  };
  context.mock.method(target, 'open', async () => {});
  context.mock.method(target, 'markUsesUnknown', async () => {});
  context.mock.method(target, 'reroute', async () => {});
  context.mock.method(target, 'connectionFor', () => connection);
  return target;
}

test('a collection cut off by a lost connection is not aborted again when the import restarts', async (context) => {
  const abort = context.mock.fn(() => undefined);
  const filter = filterInto({ ...DISCARDING_SINK, abort });
  const start: RdbEvent[] = [
    { kind: 'begin', key: KEY, type: 'list' },
    { kind: 'elements', elements: [BYTES] },
  ];
  await assert.rejects(filter.run(sourceOf(start, new SourceConnectionError('lost'))), SourceConnectionError);
  await filter.run(sourceOf([{ kind: 'string', key: KEY, value: BYTES }]));
  assert.equal(abort.mock.callCount(), 1);
});

test('a full budget is still reported if the source is lost while its rest is measured', async () => {
  const sink = { ...DISCARDING_SINK, string: () => Promise.reject(new FullBudgetError('OOM')) };
  const filter = filterInto(sink, new ImportTally(() => {}));
  const events: RdbEvent[] = [{ kind: 'string', key: KEY, value: BYTES }];
  await assert.rejects(filter.run(sourceOf(events, new SourceConnectionError('lost'))), SourceConnectionError);
  await assert.rejects(filter.run(sourceOf(events)), FullBudgetError);
});

test('a function library that occurs twice in the source is imported again only if its code differs', async () => {
  const [one, two] = ['#!lua name=lib\nreturn 1', '#!lua name=lib\nreturn 2'];
  const passed: string[] = [];
  const library = async (code: Uint8Array): Promise<void> => void passed.push(Buffer.from(code).toString());
  const events = [one, one, two].map((code): RdbEvent => ({ kind: 'library', code: Buffer.from(code) }));
  await filterInto({ ...DISCARDING_SINK, library }).run(sourceOf(events));
  assert.deepEqual(passed, [one, two]);
});

test('a key that expires after the checking pass still hides its earlier value', async (context) => {
  const now = context.mock.method(Date, 'now', () => 1000);
  const events = [KEY, { ...KEY, expiresAtMs: 2000 }].map((key): RdbEvent => ({ kind: 'string', key, value: BYTES }));
  const [repeats, tally] = [new RepeatedKeys(() => true), new ImportTally(assert.fail)];
  await filterInto(DISCARDING_SINK, undefined, repeats).run(sourceOf(events));
  repeats.seal();
  now.mock.mockImplementation(() => 3000);
  await filterInto(DISCARDING_SINK, tally, repeats).run(sourceOf(events));
  assert.deepEqual([tally.keys, tally.expired], [0, 1]);
});

/** Returns the differences between the keys and an empty target, and the number of keys that the target should have. */
async function verifyAgainstEmpty(context: TestContext, events: readonly RdbEvent[]): Promise<[string[], number]> {
  const replies: Record<string, Reply> = { PEXPIRETIME: -2, HMGET: [null], HPEXPIRETIME: [-2], HLEN: 0 };
  const problems: string[] = [];
  const tally = new ImportTally((line) => problems.push(line));
  const target = fakeTarget(context, ([name = '']) => replies[name] ?? null);
  const verifier = new KeyVerifier(target, tally);
  await filterInto(verifier, tally).run(sourceOf(events));
  return [problems, verifier.keyCounts.get(0) ?? 0];
}

function hashWithFieldExpiry(expiresAtMs: number | undefined): RdbEvent[] {
  const fields = [{ field: BYTES, value: BYTES, expiresAtMs }];
  return [{ kind: 'begin', key: KEY, type: 'hash' }, { kind: 'fields', fields }, END];
}

test('verification does not report an empty collection or a fully expired hash as missing', async (context) => {
  const events: RdbEvent[] = [{ kind: 'begin', key: KEY, type: 'list' }, END, ...hashWithFieldExpiry(1)];
  assert.deepEqual(await verifyAgainstEmpty(context, events), [[], 0]);
});

test('verification tolerates a missing hash only if all its fields are about to expire', async (context) => {
  context.mock.timers.enable({ apis: ['Date'], now: 1000 });
  assert.deepEqual((await verifyAgainstEmpty(context, hashWithFieldExpiry(1001)))[0], []);
  for (const expiresAtMs of [60_000, undefined]) {
    const [problems] = await verifyAgainstEmpty(context, hashWithFieldExpiry(expiresAtMs));
    assert.deepEqual(problems, ['db 0, key "key": differs: the target lacks the key']);
  }
});

test('verification reports extra consumer groups, consumers or pending entries in a target stream', async (context) => {
  const id = { ms: 1n, sequence: 0n };
  const events: RdbEvent[] = [
    { kind: 'begin', key: KEY, type: 'stream' },
    { kind: 'group', name: BYTES, lastDeliveredId: id, entriesRead: undefined },
    { kind: 'consumer', name: BYTES, seenAtMs: 0 },
    { kind: 'pending', entries: [{ id, deliveredAtMs: 0, deliveries: 1n }] },
    END,
  ];
  const group = (name: string, consumers: number, pending: number): Reply =>
    Object.entries({ name, consumers, pending, 'last-delivered-id': '1-0' })
      .flat()
      .map((item) => (typeof item === 'string' ? Buffer.from(item) : item));
  const problemsWith = async (...groups: Reply[]): Promise<string> => {
    const replies: Record<string, Reply> = { PEXPIRETIME: -1, XLEN: 0, XINFO: groups, XPENDING: [[null, null, 0, 1]] };
    const problems: string[] = [];
    const tally = new ImportTally((line) => problems.push(line));
    const target = fakeTarget(context, ([name = '']) => replies[name] ?? null);
    await filterInto(new KeyVerifier(target, tally), tally).run(sourceOf([...events, ...events]));
    return problems.join();
  };
  assert.equal(await problemsWith(group('x', 1, 1)), '');
  for (const groups of [[group('x', 1, 1), group('y', 0, 0)], [group('x', 2, 1)], [group('x', 1, 2)]]) {
    assert.match(await problemsWith(...groups), /the target has more groups, consumers or pending entries/);
  }
});

test('an expired or empty duplicate of a key deletes nothing, because another client may have written it', async (context) => {
  const expired = { ...KEY, expiresAtMs: 1 };
  const duplicates: RdbEvent[][] = [
    [{ kind: 'string', key: expired, value: BYTES }],
    [{ kind: 'begin', key: expired, type: 'list' }, { kind: 'elements', elements: [BYTES] }, END],
    [{ kind: 'begin', key: KEY, type: 'list' }, END],
    hashWithFieldExpiry(1),
  ];
  for (const replaces of [false, true]) {
    for (const duplicate of duplicates) {
      const sent: string[] = [];
      const target = fakeTarget(context, (words) => sent.push(words.join(' ')));
      const writer = new KeyWriter(
        target,
        new ImportTally(assert.fail),
        new TargetDatabaseChecker(target, undefined),
        replaces,
      );
      await filterInto(writer).run(sourceOf([{ kind: 'string', key: KEY, value: BYTES }, ...duplicate]));
      assert.equal(sent.join().replace(/,MULTI,.*,DISCARD/, ''), 'SET key x');
    }
  }
});

test('a target without TORC.SETPENDING gets XCLAIM, and pending entries that it drops are reported', async (context) => {
  const id = { ms: 1n, sequence: 0n };
  const events: RdbEvent[] = [
    { kind: 'begin', key: KEY, type: 'stream' },
    { kind: 'pending', entries: [{ id, deliveredAtMs: 0, deliveries: 1n }] },
    END,
  ];
  const [sent, problems]: [string[], string[]] = [[], []];
  const target = fakeTarget(context, ([name = '']) => (sent.push(name) > 0 && name === 'EXEC' ? [0, []] : 'OK'));
  context.mock.method(target, 'attempt', async () => new ErrorReply("ERR unknown command 'TORC.SETPENDING'"));
  const tally = new ImportTally((line) => problems.push(line));
  await filterInto(new KeyWriter(target, tally, new TargetDatabaseChecker(target, undefined), false), tally).run(
    sourceOf(events),
  );
  assert.deepEqual(sent, ['MULTI', 'DEL', 'XCLAIM', 'EXEC']);
  assert.match(problems.join(), /left out pending entries.*upgrade the target/);
});

test('the parts of a skipped collection are deleted even if the target rejects its transactions', async (context) => {
  const many: RdbEvent = { kind: 'elements', elements: new Array<Uint8Array>(1024).fill(BYTES) };
  const skipped: RdbEvent = { kind: 'skipped', key: KEY, reason: 'too-large', detail: 'a long element' };
  const sent: string[] = [];
  const target = fakeTarget(context, ([name = '']) => sent.push(name));
  const tally = new ImportTally(() => {});
  await filterInto(new KeyWriter(target, tally, new TargetDatabaseChecker(target, undefined), false), tally).run(
    sourceOf([{ kind: 'begin', key: KEY, type: 'set' }, many, many, skipped]),
  );
  assert.equal(sent.join(' '), 'MULTI DEL SADD EXEC MULTI EXISTS SADD DISCARD DEL');
});

test('a temporary key that is gone before its RENAME is reported, unless it may have expired', async (context) => {
  const problemsOf = async (events: readonly RdbEvent[]): Promise<string> => {
    const problems: string[] = [];
    const tally = new ImportTally((line) => problems.push(line));
    const target = fakeTarget(context, ([name]) => (name === 'RENAME' ? new ErrorReply('ERR no such key') : 'OK'));
    const writer = new KeyWriter(target, tally, new TargetDatabaseChecker(target, undefined), true);
    await filterInto(writer, tally).run(sourceOf(events));
    return problems.join();
  };
  const expiresAtMs = Number.MAX_SAFE_INTEGER;
  assert.match(await problemsOf(hashWithFieldExpiry(undefined)), /"key": skipped: the target evicted/);
  assert.equal(await problemsOf(hashWithFieldExpiry(expiresAtMs)), '');
  const begin: RdbEvent = { kind: 'begin', key: { ...KEY, expiresAtMs }, type: 'hash' };
  assert.equal(await problemsOf(hashWithFieldExpiry(undefined).with(0, begin)), '');
});
