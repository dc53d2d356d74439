/** Tests the reader of a change feed against scripted nodes. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import type { ChangePage } from '../../src/api/feed-follower.ts';
import { connectOnPlatform } from '../../src/connect.ts';
import { FakePlatform, type ReplyScript, slotsReply } from '../support/fake-platform.ts';

const [A, B] = ['a:1', 'b:2'];
const OVERTAKEN = '-RESYNC the feed no longer has the changes after this cursor\r\n';
/** The first characters of a cursor of each version. */
const [V1, V2] = ['AQAA', 'AgAA'];

type Value = string | number | readonly Value[];

function encode(value: Value): string {
  if (typeof value === 'number') return `:${value}\r\n`;
  if (typeof value === 'string') return `$${value.length}\r\n${value}\r\n`;
  return `*${value.length}\r\n${value.map(encode).join('')}`;
}

async function begin(script: ReplyScript) {
  const fixed: Record<string, string> = {
    CLUSTER: slotsReply([[0, 16_383, [A, B]]]),
    PING: '+PONG\r\n',
    'TORC.LEVEL': '+OK\r\n',
  };
  const platform = new FakePlatform((args, address) => fixed[args[0] ?? ''] ?? script(args, address));
  const store = await platform.drive(connectOnPlatform(platform, { nodes: [A] }));
  const next = async <T>(pages: AsyncGenerator<ChangePage<T>, void>): Promise<ChangePage<T>> =>
    (await platform.drive(pages.next())).value ?? assert.fail('the loop has ended');
  return { platform, store, next, requests: () => platform.seen.filter((line) => line.includes('TORC.FEED')) };
}

it('a listing outlasts the retention, also while it finds no keys, and ends with the deletes made meanwhile', async () => {
  const { platform, store, next } = await begin(([name, action = '', cursor = '']): string => {
    const now = V2 + platform.nowMs;
    if (name === 'TORC.SCAN') {
      platform.nowMs += 300;
      return encode(
        action === '9' ? ['0', ['gone', 'last']] : [String(Number(action) + 1), action === '0' ? ['first'] : []],
      );
    }
    if (action === 'CURSOR') return encode(now);
    if (platform.nowMs - Number(cursor.slice(V2.length)) > 1000) return OVERTAKEN;
    return encode([
      now,
      1,
      cursor === `${V2}0`
        ? [
            ['delete', 'first'],
            ['delete', 'gone'],
          ]
        : [],
    ]);
  });
  const pages = store.changes({ onRetry: assert.ifError });
  const seen: string[] = [];
  for (let page = await next(pages); !page.isCurrent; page = await next(pages)) {
    assert.deepEqual([page.beginsListing, page.cursor !== undefined], [seen.length === 0, page.endsListing]);
    seen.push(...page.changes.map(({ event, key }) => `${event} ${key.toString()}`));
  }
  assert.deepEqual(seen, ['write first', 'write gone', 'write last', 'delete first', 'delete gone']);
});

it('every listing in vain is reported, and the third in a row that is overtaken ends the loop', async () => {
  const [restarted, current] = ['-RESYNC the cursor is from another feed\r\n', encode([V2, 1, []])];
  const all = encode([V2, 1, [['all', '']]]);
  const reads = [OVERTAKEN, OVERTAKEN, current, OVERTAKEN, restarted, all, restarted, OVERTAKEN, OVERTAKEN, OVERTAKEN];
  const { platform, store } = await begin(([name, action]) => {
    if (name === 'TORC.SCAN') return encode(['0', []]);
    return action === 'CURSOR' ? encode(V2) : (reads.shift() ?? 'SILENCE');
  });
  const reported: string[] = [];
  const pages = store.changes({ onRetry: ({ code }) => reported.push(code) });
  const loop = async (): Promise<void> => {
    for await (const page of pages) assert.deepEqual(page.changes, []);
  };
  await assert.rejects(platform.drive(loop()), { code: 'resync', message: /listed 3 times.*--keep/ });
  assert.deepEqual([reads, reported], [[], Array(7).fill('resync')]);
});

it('a ring of 0.6 is polled until it is upgraded, and the cursor then gets its label', async () => {
  let isOld = true;
  const { platform, store, next, requests } = await begin((args) => {
    if (args[0] === 'MGET') return encode(['1']);
    if (isOld && args.includes('LABEL')) return '-ERR syntax error\r\n';
    return encode([isOld ? V1 : V2, 1, [['write', 'k']]]);
  });
  const pages = store.json('k').changes({ cursor: V1, onRetry: assert.ifError });
  for (let n = 0; n < 2; n += 1) await next(pages);
  isOld = false;
  for (let n = 0; n < 2; n += 1) await next(pages);
  assert.deepEqual(
    requests().map((line) => line.replace(/.* READ (.*) PREFIX k/, '$1').replace(/ \d+$/, '')),
    [`${V1} LABEL string`, V1, V1, V1, `${V1} LABEL string`, `${V2} LABEL string BLOCK`],
  );
  assert.equal(platform.nowMs, 200);
});

it('a reader leaves a node that hangs during its wait', async () => {
  let hangs = false;
  const { platform, store, next } = await begin((_, address) =>
    hangs && address === A ? 'SILENCE' : encode([V2, 1, [['write', address]]]),
  );
  const pages = store.changes({ cursor: V2, timeoutMs: 1000 });
  await next(pages);
  hangs = true;
  platform.delaysMs.set(A, 1e6);
  assert.equal((await next(pages)).changes[0]?.key.toString(), B);
  assert.ok(platform.nowMs < 7000, `${platform.nowMs} ms`);
});

it('waiting readers keep their connections between changes, and a raw command with BLOCK gets one too', async () => {
  const { platform, store, next } = await begin(() => encode([V2, 1, [['write', 'k']]]));
  const loops = [1, 2, 3].map(() => store.changes({ cursor: V2 }));
  for (const pages of loops) await next(pages);
  const { dials } = platform;
  await platform.drive(store.command(['TORC.FEED', 'READ', V2, 'BLOCK', 1]));
  assert.equal(platform.dials, dials + 1);
  for (let round = 0; round < 5; round += 1) await platform.drive(Promise.all(loops.map((pages) => pages.next())));
  assert.equal(platform.dials, dials + loops.length);
});
