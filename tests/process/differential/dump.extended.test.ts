/** Moves every type between real servers and Torc with DUMP and RESTORE, and feeds RESTORE invalid payloads. */
import assert from 'node:assert/strict';
import { after, before, beforeEach, describe, test } from 'node:test';
import { Crc64 } from '@torc/rdb/encodings/crc64';
import {
  readDatabaseContents,
  FAR_FUTURE_MS,
  sendCommandOrFail,
  writeEveryType,
  writeHashesWithFieldExpiries,
} from '@torc/testkit/clients/every-type';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { ErrorReply } from '@torc/testkit/clients/reply-reader';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { findRedisServerOfVersion, RedisProcess, redisServerMissing } from '@torc/testkit/processes/redis-process';
import { StandaloneNode } from '../../support/standalone-node.ts';
import { SeededRandom } from '@torc/testkit/random-choices';

const REDIS_8 = findRedisServerOfVersion('redis-server', '8.8', 'TORC_REDIS_8');
const SOURCES = [
  { ...findRedisServerOfVersion('redis-server', '6.2', 'TORC_REDIS_6'), hasFieldExpiries: false },
  { ...REDIS_8, hasFieldExpiries: true },
  { ...findRedisServerOfVersion('valkey-server', '9.1', 'TORC_VALKEY_9'), hasFieldExpiries: true },
];

/** Redis 6 has no counts of read entries. These are the ones that Redis 7 estimates for the sample's groups. */
const ESTIMATES_OF_REDIS_7: Readonly<Record<string, string>> = { idle: '1311', g: '0' };

/** Copies the keys that match, and asserts that they are equal afterwards. */
async function assertCopies(from: RawRespClient, to: RawRespClient, pattern = /^/, isRedis6 = false): Promise<void> {
  const contents = new Map([...(await readDatabaseContents(from))].filter(([key]) => pattern.test(key)));
  for (const [key, { expiresAtMs = 0 }] of contents) {
    await sendCommandOrFail(
      to,
      'RESTORE',
      key,
      expiresAtMs,
      (await sendCommandOrFail(from, 'DUMP', key)) as Buffer,
      'ABSTTL',
    );
  }
  for (const { value } of isRedis6 ? contents.values() : []) {
    for (const [name, group] of typeof value === 'object' && 'groups' in value ? value.groups : []) {
      Object.assign(group, { entriesRead: ESTIMATES_OF_REDIS_7[name] ?? null });
    }
  }
  assert.deepEqual(await readDatabaseContents(to), contents);
}

/** Adds a version and a valid checksum. */
function sealed(value: string | Uint8Array, version = 12): Buffer {
  const bytes = typeof value === 'string' ? Buffer.from(value.replaceAll(' ', ''), 'hex') : value;
  const body = Buffer.concat([bytes, Buffer.of(version, 0)]);
  return Buffer.concat([body, new Crc64().update(body).digest()]);
}

describe('DUMP and RESTORE', { skip: skipUnlessTorc }, () => {
  let node: StandaloneNode;
  let torc: RawRespClient;
  before(async () => {
    node = await StandaloneNode.start();
    torc = await RawRespClient.connect(node.port);
  });
  beforeEach(() => Promise.all([sendCommandOrFail(torc, 'SELECT', 0), sendCommandOrFail(torc, 'FLUSHALL')]));
  after(async () => {
    torc[Symbol.dispose]();
    await node[Symbol.asyncDispose]();
  });

  async function errorOf(...words: readonly (string | Uint8Array)[]): Promise<string> {
    const reply = await torc.command(...words);
    return reply instanceof ErrorReply ? reply.message : 'no error';
  }

  test('values move from redis-server 7.0 to Torc, and back', { skip: redisServerMissing }, async () => {
    await using redis = await RedisProcess.start('--sanitize-dump-payload', 'yes');
    using client = await RawRespClient.connect(redis.port);
    await writeEveryType(client);
    await assertCopies(client, torc);
    await sendCommandOrFail(client, 'FLUSHALL');
    await assertCopies(torc, client);
  });

  for (const { name, program, missing, hasFieldExpiries } of SOURCES) {
    test(`values move from ${name} to Torc`, { skip: missing }, async () => {
      await using redis = await RedisProcess.startProgram(program);
      using client = await RawRespClient.connect(redis.port);
      await writeEveryType(client);
      if (hasFieldExpiries) await writeHashesWithFieldExpiries(client);
      await assertCopies(client, torc, /^/, name.endsWith('6.2'));
      if (program !== REDIS_8.program) return;
      await sendCommandOrFail(client, 'FLUSHALL');
      await assertCopies(torc, client, /^(hash|set|zset|list):/);
    });
  }

  test('RESTORE of a large hash keeps the expiry of each field, and the key expires with the last one', async () => {
    const fields = Array.from({ length: 5000 }, (_, at) => `field ${at}`);
    await sendCommandOrFail(
      torc,
      'HSETEX',
      'h',
      'PXAT',
      FAR_FUTURE_MS,
      'FIELDS',
      5000,
      ...fields.flatMap((f) => [f, f.repeat(30)]),
    );
    await sendCommandOrFail(torc, 'SET', 'copy', 'old');
    await sendCommandOrFail(
      torc,
      'RESTORE',
      'copy',
      0,
      (await sendCommandOrFail(torc, 'DUMP', 'h')) as Buffer,
      'REPLACE',
    );
    const contents = await readDatabaseContents(torc);
    assert.deepEqual(contents.get('copy'), contents.get('h'));
    for (const key of ['h', 'copy']) {
      const [[, , recordExpiresAtMs]] = (await sendCommandOrFail(torc, 'TORC.SIBLINGS', key)) as [number[]];
      assert.equal(recordExpiresAtMs, FAR_FUTURE_MS);
    }
  });

  test("RESTORE reads Redis 8.10's hash templates, and tries newer versions", async () => {
    const packed = '1d 00 0d0d000000 0200 816102 816202 ff  0e0e000000 0300 0701 0101 817802 ff';
    const plain = '1f 01 02 0161 0162 c001 0178';
    // Redis 8.10 leaves out the checksum when it replicates HIMPORT.
    const withoutChecksum = Buffer.concat([sealed(plain, 15).subarray(0, -8), Buffer.alloc(8)]);
    for (const payload of [sealed(packed, 15), sealed(plain, 15), sealed(plain, 17), withoutChecksum]) {
      await sendCommandOrFail(torc, 'RESTORE', 'h', 0, payload, 'REPLACE');
      assert.equal(((await sendCommandOrFail(torc, 'HGETALL', 'h')) as Buffer[]).join(), 'a,1,b,x');
    }
    // A reference to a template of a file, a repeated field, and an unknown type.
    for (const value of ['20 00 0131', '1f 01 02 0161 0161 0131 0132', '32 00']) {
      assert.equal(await errorOf('RESTORE', 'other', '0', sealed(value, 15)), 'ERR Bad data format');
    }
    const oldWithoutChecksum = Buffer.concat([sealed('00 0178').subarray(0, -8), Buffer.alloc(8)]);
    assert.match(await errorOf('RESTORE', 'other', '0', oldWithoutChecksum), /checksum are wrong/);
  });

  test('expired keys and fields are not restored', async () => {
    const expiredField = '01 0161 0131';
    await sendCommandOrFail(torc, 'MSET', 'a', 1, 'b', 2);
    await sendCommandOrFail(torc, 'RESTORE', 'a', 1, sealed('00 0178'), 'REPLACE', 'ABSTTL');
    await sendCommandOrFail(torc, 'RESTORE', 'b', 0, sealed(`18 e803000000000000 01 ${expiredField}`), 'REPLACE');
    await sendCommandOrFail(
      torc,
      'RESTORE',
      'c',
      1_000_000,
      sealed(`18 e803000000000000 02 ${expiredField} 00 0162 0132`),
    );
    assert.equal(await sendCommandOrFail(torc, 'EXISTS', 'a', 'b'), 0);
    assert.deepEqual(await sendCommandOrFail(torc, 'HGETALL', 'c'), [Buffer.from('b'), Buffer.from('2')]);
    const leftMs = (await sendCommandOrFail(torc, 'PTTL', 'c')) as number;
    assert.ok(leftMs > 0 && leftMs <= 1_000_000);
  });

  test('RESTORE REPLACE with an invalid payload keeps the old value, also in a transaction', async () => {
    await sendCommandOrFail(torc, 'SET', 'k', 'old');
    const longElement = Buffer.concat([Buffer.from('010201618001000001', 'hex'), Buffer.alloc(0x1000001)]);
    for (const [value, message] of [
      ['02 02 0161 0161', /Bad data format/],
      ['04 02 0161 0131 0161 0132', /Bad data format/],
      ['05 02 0161 000000000000f03f 0161 0000000000000040', /Bad data format/],
      ['01 00', /Bad data format/],
      ['01 03 0161 0162', /Bad data format/],
      ['00 0161 00', /Bad data format/],
      ['07 8145e25238df912c05 00', /has a value of the module type ReJSON-RL in encoding 5, which Torc cannot store/],
      [longElement, /too long/],
    ] as const) {
      const words = ['RESTORE', 'k', '0', sealed(value), 'REPLACE'];
      assert.match(await errorOf(...words), message);
      await sendCommandOrFail(torc, 'MULTI');
      await sendCommandOrFail(torc, ...words);
      // Redis would accept the other payloads, so they discard the transaction.
      const isMalformed = message.source === 'Bad data format';
      const error = isMalformed
        ? ((await sendCommandOrFail(torc, 'EXEC')) as ErrorReply[])[0]?.message
        : await errorOf('EXEC');
      assert.match(error ?? '', message);
      assert.deepEqual(await sendCommandOrFail(torc, 'GET', 'k'), Buffer.from('old'));
    }
  });

  test('RESTORE of a corrupt payload with a valid checksum either fails cleanly or creates a valid key', async () => {
    const random = new SeededRandom(37);
    for (const line of [
      'XADD s 1-1 a 1',
      'XADD s 2-1 b 2',
      'XGROUP CREATE s g 0',
      'XREADGROUP GROUP g c STREAMS s >',
      `HSETEX h PXAT ${FAR_FUTURE_MS} FIELDS 2 a 1 b 2`,
      'ZADD z 1 a 2 b',
    ]) {
      await sendCommandOrFail(torc, ...line.split(' '));
    }
    const payloads = (await Promise.all(
      ['s', 's', 'h', 'z'].map((key) => sendCommandOrFail(torc, 'DUMP', key)),
    )) as Buffer[];
    const outcomes = await Promise.all(
      Array.from({ length: 2000 }, async (_, at) => {
        const value = Buffer.from(random.pick(payloads).subarray(0, -10));
        value[random.int(value.length)] = random.int(256);
        const error = await errorOf('RESTORE', `damaged ${at}`, '0', sealed(value));
        const payload = await sendCommandOrFail(torc, 'DUMP', `damaged ${at}`);
        if (payload !== null) await sendCommandOrFail(torc, 'RESTORE', `again ${at}`, 0, payload as Buffer);
        assert.ok(error === 'no error' || payload === null);
        return error;
      }),
    );
    assert.deepEqual(new Set(outcomes), new Set(['no error', 'ERR Bad data format']));
  });

  test('TORC.SCAN rejects an expired cursor, whereas SCAN accepts it and repeats keys', async () => {
    await sendCommandOrFail(torc, 'SELECT', 1);
    await sendCommandOrFail(torc, 'MSET', ...Array.from({ length: 500 }, (_, at) => [`{tag}${at}`, 'v']).flat());
    const page = async (name: string, cursor: number, count: number): Promise<[number, number]> => {
      const [next, keys] = (await sendCommandOrFail(torc, name, cursor, 'COUNT', count)) as [Buffer, Buffer[]];
      return [Number(next), keys.length];
    };
    const [cursor, firstCount] = await page('TORC.SCAN', 0, 300);
    assert.ok(firstCount > 0 && firstCount < 500);
    assert.deepEqual(await page('TORC.SCAN', cursor, 1000), [0, 500 - firstCount]);
    assert.deepEqual(await page('SCAN', cursor + 1000, 1000), [0, 500]);
    assert.match(await errorOf('TORC.SCAN', String(cursor + 1000)), /cursor has expired/);
  });

  test('TORC.DUMP returns the DUMP payload in chunks, and null if the key changes between chunks', async () => {
    await writeEveryType(torc);
    await sendCommandOrFail(torc, 'XADD', 'stream:large', '*', 'long', 'x'.repeat(300_000));
    for (const key of ['stream:large', 'list:large', 'hash:large', 'string:47']) {
      const parts: Buffer[] = [];
      for (let cursor = '0'; parts.length === 0 || cursor !== '0';) {
        const [next, bytes] = (await sendCommandOrFail(torc, 'TORC.DUMP', key, cursor)) as [Buffer, Buffer];
        parts.push(bytes);
        cursor = String(next);
      }
      assert.deepEqual(Buffer.concat(parts), ((await sendCommandOrFail(torc, 'DUMP', key)) as Buffer).subarray(0, -10));
    }
    await sendCommandOrFail(torc, 'RPUSH', 'long', 'a', 'x'.repeat(300_000));
    assert.equal(((await sendCommandOrFail(torc, 'TORC.DUMP', 'long', 0)) as Buffer[])[1]?.toString('hex'), '01020161');
    const [cursor] = (await sendCommandOrFail(torc, 'TORC.DUMP', 'stream:large', 0)) as [Buffer];
    assert.notEqual(await sendCommandOrFail(torc, 'TORC.DUMP', 'stream:large', cursor), null);
    await sendCommandOrFail(torc, 'XACK', 'stream:large', 'workers', '71000-1');
    assert.equal(await sendCommandOrFail(torc, 'TORC.DUMP', 'stream:large', cursor), null);
    assert.equal(await errorOf('TORC.DUMP', 'k', 'x'), 'ERR invalid cursor');
  });
});
