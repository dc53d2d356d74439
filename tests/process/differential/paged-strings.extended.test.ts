/** Compares random commands on strings with redis-server, at offsets around the boundaries of pages. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { DEFAULT_TREE_SIZE_LIMITS, TINY_TREE_SIZE_LIMITS_FOR_TESTS } from '@torc/collections/pages/tree-size-limits';
import { checkCollections } from '@torc/node/collector/check-collections';
import { formatReplyAsOneLine } from '@torc/testkit/clients/reply-tree';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { RedisProcess, redisServerMissing } from '@torc/testkit/processes/redis-process';
import { SEED } from '@torc/testkit/seed';
import { InProcessRing } from '../../support/in-process-ring.ts';
import { StandaloneNode } from '../../support/standalone-node.ts';
import { ConnectionPair } from '../../support/differential/pair.ts';
import { SeededRandom } from '@torc/testkit/random-choices';

type Words = (string | Uint8Array)[];

const KEYS = ['a', 'b', 'c'];
const TINY = { treeSizes: TINY_TREE_SIZE_LIMITS_FOR_TESTS };
/** The offsets span this many pages, so that the page map has several bytes. */
const PAGES = 40;

/** Runs the commands in ARGV, each of which is preceded by its number of words. */
const RUN_ALL = `local replies, at = {}, 1
while at <= #ARGV do
  local last = at + tonumber(ARGV[at])
  local reply = redis.pcall(unpack(ARGV, at + 1, last))
  replies[#replies + 1] = type(reply) == 'table' and reply.err or reply
  at = last + 1
end
return replies`;

class CommandGenerator {
  readonly #random: SeededRandom;
  readonly #pageBytes: number;

  constructor(seed: number, pageBytes: number) {
    this.#random = new SeededRandom(seed);
    this.#pageBytes = pageBytes;
  }

  /** A pipeline, a transaction or a script, followed by a read of everything. */
  batch(): Words[] {
    const random = this.#random;
    const commands = Array.from({ length: 1 + random.int(8) }, () => this.#command());
    const words = commands.flatMap((command) => [String(command.length), ...command]);
    const batch = random.pick([
      commands,
      commands,
      [['WATCH', ...KEYS], ['MULTI'], ...commands, ['EXEC']],
      [['EVAL', RUN_ALL, String(KEYS.length), ...KEYS, ...words]],
    ]);
    return [...batch, ['MGET', ...KEYS], ...KEYS.map((key) => ['PEXPIRETIME', key])];
  }

  #command(): Words {
    const random = this.#random;
    const key = random.pick(KEYS);
    if (random.chance(50)) return this.#partialWrite(key);
    return random.chance(60) ? this.#partialRead(key) : this.#onWholeKey(key, random.pick(KEYS));
  }

  #partialWrite(key: string): Words {
    const random = this.#random;
    const field = (): string[] => {
      const [type, bit] = [random.pick(['u1', 'i7', 'u8', 'u31', 'i48']), this.#bit()];
      const amount = String(random.pick([0, 0, 1, -1, 2 ** 30]));
      const overflow = ['OVERFLOW', random.pick(['WRAP', 'SAT', 'FAIL'])];
      return random.pick([
        ['GET', type, bit],
        ['SET', type, bit, amount.replace('-', '')],
        [...overflow, 'INCRBY', type, bit, amount],
      ]);
    };
    return random.pick([
      ['SETRANGE', key, String(this.#offset()), this.#bytes(3)],
      ['SETRANGE', key, String(this.#offset()), this.#bytes(0)],
      ['APPEND', key, this.#bytes(random.int(2))],
      ['SETBIT', key, this.#bit(), random.pick(['0', '1', '1'])],
      ['BITFIELD', key, ...Array.from({ length: random.pick([1, 2, 3, 70]) }, field).flat()],
      ['PEXPIREAT', key, this.#time()],
      ['PERSIST', key],
    ]);
  }

  #partialRead(key: string): Words {
    const random = this.#random;
    const index = (): string => String(random.chance(25) ? -1 - this.#offset() : this.#offset());
    const range = random.pick([[], [index(), index()], [this.#bit(), this.#bit(), 'BIT']]);
    return random.pick([
      ['GETRANGE', key, index(), index()],
      ['GETBIT', key, this.#bit()],
      ['BITFIELD_RO', key, 'GET', 'i33', this.#bit()],
      ['BITCOUNT', key, ...range],
      ['BITPOS', key, random.pick(['0', '1']), ...range],
      [random.pick(['STRLEN', 'TYPE', 'EXISTS']), key],
    ]);
  }

  #onWholeKey(key: string, other: string): Words {
    const random = this.#random;
    return random.pick([
      ['SET', key, this.#bytes(PAGES), ...random.pick([[], ['KEEPTTL'], ['GET'], ['XX']])],
      ['SET', key, new Uint8Array(this.#offset()).fill(0xff)],
      ['GETEX', key, ...random.pick([[], ['PERSIST'], ['PXAT', this.#time()], ['PXAT', '1']])],
      [random.pick(['GET', 'GETDEL', 'DEL', 'LLEN', 'PFCOUNT']), key],
      [random.pick(['INCRBY', 'INCRBYFLOAT']), key, '1'],
      ['RENAME', key, other],
      ['COPY', key, other, 'REPLACE'],
      ['BITOP', random.pick(['AND', 'OR', 'XOR']), key, other, key],
    ]);
  }

  #offset(): number {
    const random = this.#random;
    const inPage = random.chance(70) ? random.int(9) - 4 : random.int(this.#pageBytes);
    return Math.max(0, random.int(random.pick([3, PAGES])) * this.#pageBytes + inPage);
  }

  #bit(): string {
    return String(8 * this.#offset() + this.#random.int(8));
  }

  #time(): string {
    return String(4e12 + this.#random.int(1000));
  }

  /** Up to about this many pages of bytes, with a run of zeros. */
  #bytes(pages: number): Uint8Array {
    const random = this.#random;
    const bytes = Uint8Array.from({ length: random.int(pages * this.#pageBytes + 9) }, () => random.int(256));
    return bytes.fill(0, random.int(bytes.length), random.int(2 * bytes.length));
  }
}

describe('paged strings match redis-server', { skip: skipUnlessTorc || redisServerMissing }, () => {
  let redis: RedisProcess;
  before(async () => {
    redis = await RedisProcess.start();
  });
  after(() => redis[Symbol.asyncDispose]());

  async function compare(
    port: number,
    draw: CommandGenerator,
    batches: number,
    between?: () => Promise<void>,
  ): Promise<void> {
    using pair = await ConnectionPair.open(port, redis.port, 2);
    await pair.one('DEL', ...KEYS);
    for (let n = 0; n < batches; n += 1) {
      const batch = draw.batch();
      await between?.();
      for (const [at, { torc, redis: theirs }] of (await pair.send(batch)).entries()) {
        if (isDeepStrictEqual(torc, theirs)) continue;
        const sent = batch.map((words) =>
          words.map((word) => (typeof word === 'string' ? word : word.length)).join(' '),
        );
        assert.equal(formatReplyAsOneLine(torc), formatReplyAsOneLine(theirs), `reply ${at} of:\n${sent.join('\n')}`);
      }
    }
  }

  for (const [name, treeSizes, batches, isCold] of [
    ['tiny', TINY.treeSizes, 1200, false],
    ['cold tiny', TINY.treeSizes, 60, true],
    ['default', DEFAULT_TREE_SIZE_LIMITS, 200, false],
  ] as const) {
    test(`with ${name} pages, seed ${SEED}`, async () => {
      await using standalone = await StandaloneNode.start({ treeSizes });
      const draw = new CommandGenerator(SEED + batches, treeSizes.stringPageBytes);
      await compare(standalone.port, draw, batches, isCold ? () => standalone.evict() : undefined);
      const { node } = standalone.server;
      assert.ok(node.pageLookups > batches, `only ${node.pageLookups} pages were read`);
      assert.deepEqual(checkCollections(node.engine).broken, []);
    });
  }

  test(`across the slots of a ring, seed ${SEED}`, async () => {
    await using ring = await InProcessRing.start({ ...TINY, layout: 'sharded' });
    await compare(ring.port, new CommandGenerator(SEED, TINY.treeSizes.stringPageBytes), 150);
    assert.ok(ring.nodes.some(({ server }) => server.node.pageLookups > 0));
  });
});
