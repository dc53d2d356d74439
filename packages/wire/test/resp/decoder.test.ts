/**
 * Tests the RESP decoder: every command form split at every byte, malformed input, and the memory used for declared
 * lengths.
 */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { PROTOCOL_ERROR, COMMAND_READY, NEED_MORE, RespDecoder } from '@torc/wire/resp/decoder';
import { DEFAULT_RESP_LIMITS } from '@torc/wire/resp/limits';
import { argumentsOf, respArrayOf, bytesOf, splitsAtEveryByte, feedAll } from './feed.ts';
import { referenceDecode } from './reference-decoder.ts';

const SMALL = { bulkBytes: 10, args: 3, commandBytes: 40, inlineBytes: 20 };

const MANY = Array.from({ length: 40 }, (_, i) => `k${i}`);

/** Pairs of wire text and the decoded command. Text without a command is skipped by the decoder. */
const TRANSCRIPT: readonly (readonly [wire: string, args?: readonly string[]])[] = [
  ['*1\r\n$4\r\nPING\r\n', ['PING']],
  ['*0\r\n'],
  ['ping\r\n', ['ping']],
  ['get  a\t b \n', ['get', 'a', 'b']],
  ['\r\n'],
  ['*-1\r\n'],
  ['*-5\r\n'],
  ['*-999999999999999999\r\n'],
  [' \t\r\n'],
  ['\n'],
  ['set "a b\\n\\x00\\"" \'it\\\'s\'\r\n', ['set', 'a b\n\0"', "it's"]],
  ["echo ''\r\n", ['echo', '']],
  ['*3\r\n$3\r\nSET\r\n$0\r\n\r\n$0\r\n\r\n', ['SET', '', '']],
  [respArrayOf(''), ['']],
  [respArrayOf('SET', 'a\r\nb', '\0\xff\xc0\x80\xed\xa0\x80\r'), ['SET', 'a\r\nb', '\0\xff\xc0\x80\xed\xa0\x80\r']],
  [respArrayOf('SET', '*1\r\n$4\r\nPING\r\n', '\n'), ['SET', '*1\r\n$4\r\nPING\r\n', '\n']],
  [respArrayOf('DEL', ...MANY), ['DEL', ...MANY]],
  ['*0\r\n*0\r\n*-1\r\n'],
  ['$5\r\n', ['$5']],
  [respArrayOf('GET', 'a'), ['GET', 'a']],
  [respArrayOf('GET', 'b'), ['GET', 'b']],
];

const wire = TRANSCRIPT.map(([text]) => text).join('');
const expected = TRANSCRIPT.flatMap(([, args]) => (args === undefined ? [] : [args]));
const input = bytesOf(wire);

describe('a stream of array and inline commands', () => {
  test('is decoded when fed in one chunk', () => {
    const fed = feedAll(input, []);
    assert.deepEqual(fed.commands, expected);
    assert.equal(fed.outcome, 'more');
    assert.deepEqual(referenceDecode(wire, DEFAULT_RESP_LIMITS), { commands: expected, outcome: 'more' });
  });

  test('is decoded when split into two chunks at any byte', () => {
    for (let cut = 0; cut <= input.length; cut += 1) {
      assert.deepEqual(feedAll(input, [cut]).commands, expected, `cut at ${cut}`);
    }
  });

  test('is decoded when split at any byte and paused after every command', () => {
    for (let cut = 0; cut <= input.length; cut += 1) {
      assert.deepEqual(feedAll(input, [cut], { parks: () => true }).commands, expected, `cut at ${cut}`);
    }
  });

  test('is decoded when split at any byte and every command is pushed back and read again', () => {
    for (const rewind of ['at once', 'later'] as const) {
      for (let cut = 0; cut <= input.length; cut += 1) {
        const { commands } = feedAll(input, [cut], { rewinds: () => rewind });
        assert.deepEqual(commands, expected, `cut at ${cut}, asked for again ${rewind}`);
      }
    }
  });

  test('is decoded when split into three chunks with a middle one of 1 to 12 bytes', () => {
    for (let cut = 0; cut <= input.length; cut += 1) {
      for (let size = 1; size <= 12 && cut + size <= input.length; size += 1) {
        assert.deepEqual(feedAll(input, [cut, cut + size]).commands, expected, `cut at ${cut} and ${size} further`);
      }
    }
  });

  test('is decoded when fed byte by byte, also with empty chunks in between', () => {
    const cuts = splitsAtEveryByte(input.length);
    assert.deepEqual(feedAll(input, cuts).commands, expected);
    assert.deepEqual(feedAll(input, cuts, { parks: () => true }).commands, expected);
    const twice = cuts.flatMap((cut) => [cut, cut]);
    assert.deepEqual(feedAll(input, twice).commands, expected);
  });

  test('yields only its complete commands when truncated at any byte', () => {
    for (let end = 0; end <= input.length; end += 1) {
      const fed = feedAll(input.subarray(0, end), splitsAtEveryByte(end));
      assert.deepEqual(fed.commands, referenceDecode(wire.slice(0, end), DEFAULT_RESP_LIMITS).commands, `${end} bytes`);
      assert.equal(fed.outcome, 'more');
    }
  });
});

test('a command with a 64 KiB key is decoded wherever it is split, and byte by byte', () => {
  const key = Array.from({ length: 65536 }, (_, i) => String.fromCharCode((i * 7 + (i >> 8)) & 0xff)).join('');
  const commands = [['PING'], ['SET', key, 'v'], ['GET', 'a']];
  const bytes = bytesOf(commands.map((args) => respArrayOf(...args)).join(''));
  const isNearEnd = (cut: number): boolean => cut < 200 || cut > bytes.length - 200;
  for (let cut = 0; cut <= bytes.length; cut += isNearEnd(cut) ? 1 : 61) {
    const fed = feedAll(bytes, [cut]);
    // Compare manually, because calling `deepEqual` this often on such long strings is slow.
    assert.equal(fed.commands.length, 3, `cut at ${cut}`);
    assert.ok(
      commands.every((args, i) => args.every((arg, j) => fed.commands[i]?.[j] === arg)),
      `cut at ${cut}`,
    );
  }
  assert.deepEqual(feedAll(bytes, splitsAtEveryByte(bytes.length)).commands, commands);
});

describe('paused decoding', () => {
  test('resumes correctly even if the caller has overwritten the input chunk during the pause', () => {
    const chunk = bytesOf(`${respArrayOf('GET', 'a')}echo b\r\n${respArrayOf('GET', 'c')}*1\r\n$4\r\nPI`);
    const decoder = new RespDecoder(DEFAULT_RESP_LIMITS);
    decoder.feed(chunk);
    assert.equal(decoder.next(), COMMAND_READY);
    assert.deepEqual(argumentsOf(decoder), ['GET', 'a']);
    decoder.keep();
    chunk.fill(0);
    for (const args of [
      ['echo', 'b'],
      ['GET', 'c'],
    ]) {
      assert.equal(decoder.next(), COMMAND_READY);
      assert.deepEqual(argumentsOf(decoder), args);
      decoder.keep();
    }
    assert.equal(decoder.next(), NEED_MORE);
    decoder.keep();
    decoder.feed(bytesOf('NG\r\n'));
    assert.equal(decoder.next(), COMMAND_READY);
    assert.deepEqual(argumentsOf(decoder), ['PING']);
    assert.equal(decoder.next(), NEED_MORE);
  });

  test('appends a chunk that arrives during the pause to the unread input', () => {
    const decoder = new RespDecoder(DEFAULT_RESP_LIMITS);
    decoder.feed(bytesOf(`ping\r\n${respArrayOf('GET', 'a')}*1\r\n`));
    assert.equal(decoder.next(), COMMAND_READY);
    decoder.keep();
    decoder.feed(bytesOf('$1\r\nx\r\nquit\r\n'));
    for (const args of [['GET', 'a'], ['x'], ['quit']]) {
      assert.equal(decoder.next(), COMMAND_READY);
      assert.deepEqual(argumentsOf(decoder), args);
    }
    assert.equal(decoder.next(), NEED_MORE);
  });
});

describe('malformed input', () => {
  const long = 'x'.repeat(21);
  const broken: readonly (readonly [wire: string, problem: RegExp])[] = [
    ['*+1\r\n', /invalid multibulk length/],
    ['* 1\r\n', /invalid multibulk length/],
    ['*1 \r\n', /invalid multibulk length/],
    ['*\r\n', /invalid multibulk length/],
    ['*-\r\n', /invalid multibulk length/],
    ['*01\r\n$4\r\nPING\r\n', /invalid multibulk length/],
    ['*-05\r\n', /invalid multibulk length/],
    ['*1\r\n$04\r\nPING\r\n', /invalid bulk length/],
    ['*-0\r\n', /invalid multibulk length/],
    ['*1.0\r\n', /invalid multibulk length/],
    ['*0x1\r\n', /invalid multibulk length/],
    ['*1\n', /invalid multibulk length/],
    ['*1\r\r\n', /invalid multibulk length/],
    ['*12345678901', /invalid multibulk length/],
    ['*00000000001\r\n', /invalid multibulk length/],
    ['*4\r\n', /more than 3 arguments/],
    ['*9999999999\r\n', /more than 3 arguments/],
    ['*1\r\n$+1\r\n', /invalid bulk length/],
    ['*1\r\n$ 1\r\n', /invalid bulk length/],
    ['*1\r\n$\r\n', /invalid bulk length/],
    ['*1\r\n$-1\r\n', /invalid bulk length/],
    ['*1\r\n$-2\r\n', /invalid bulk length/],
    ['*1\r\n$12345678901', /invalid bulk length/],
    ['*1\r\n$11\r\n', /invalid bulk length/],
    ['*1\r\n$9999999999\r\n', /invalid bulk length/],
    ['*1\r\n:1\r\n', /expected '\$', got ':'/],
    ['*1\r\n\r\n', /expected '\$', got '\r'/],
    ['*1\r\n$1\r\nabc', /does not end with CRLF/],
    ['*1\r\n$1\r\na\n\r', /does not end with CRLF/],
    [`*3\r\n${`$10\r\n${'a'.repeat(10)}\r\n`.repeat(2)}$4\r\n`, /limit of 40 bytes/],
    [long, /too big inline request/],
    [`${long}\n`, /too big inline request/],
    ['get "a\r\n', /unbalanced quotes/],
    ['get "a"b\n', /unbalanced quotes/],
    ["get 'a\\'\n", /unbalanced quotes/],
  ];
  for (const [text, problem] of broken) {
    test(`${JSON.stringify(text)} is a protocol error, after the preceding command is decoded`, () => {
      const before = respArrayOf('PING');
      const bytes = bytesOf(before + text);
      for (const cuts of [[], [before.length], splitsAtEveryByte(bytes.length)]) {
        const fed = feedAll(bytes, cuts, { limits: SMALL });
        assert.deepEqual(fed.commands, [['PING']]);
        assert.equal(fed.outcome, 'broken');
        assert.match(fed.problem, /^Protocol error: /);
        assert.match(fed.problem, problem);
      }
    });
  }

  test('input exactly at the limits is accepted', () => {
    const ten = 'a'.repeat(10);
    const twenty = 'b'.repeat(20);
    const text = `${respArrayOf('1', '2', '3')}${respArrayOf(ten)}${respArrayOf(ten, ten)}${twenty}\n${twenty}`;
    for (const cuts of [[], splitsAtEveryByte(text.length)]) {
      const fed = feedAll(bytesOf(text), cuts, { limits: SMALL });
      assert.deepEqual(fed.commands, [['1', '2', '3'], [ten], [ten, ten], [twenty]]);
      assert.equal(fed.outcome, 'more');
    }
  });
});

describe('decoder memory', () => {
  test('a declared length allocates no memory until the bytes arrive', () => {
    const { args, bulkBytes } = DEFAULT_RESP_LIMITS;
    const decoder = new RespDecoder(DEFAULT_RESP_LIMITS);
    decoder.feed(bytesOf(`*${args}\r\n$${bulkBytes}\r\n`));
    assert.equal(decoder.next(), NEED_MORE);
    decoder.keep();
    assert.ok(decoder.heldBytes <= 4096, `${decoder.heldBytes} bytes held`);
    assert.ok(decoder.starts.length <= 64, `room for ${decoder.starts.length} ranges`);
    for (let i = 0; i < 10; i += 1) {
      decoder.feed(new Uint8Array(1000));
      assert.equal(decoder.next(), NEED_MORE);
      decoder.keep();
    }
    assert.ok(decoder.heldBytes <= 20_100, `${decoder.heldBytes} bytes held for 10 000`);
  });

  test('no input is buffered once a complete command has been returned', () => {
    const decoder = new RespDecoder(DEFAULT_RESP_LIMITS);
    decoder.feed(bytesOf(respArrayOf('SET', 'a', 'v'.repeat(100_000))));
    assert.equal(decoder.next(), COMMAND_READY);
    decoder.keep();
    assert.equal(decoder.heldBytes, 0);
    assert.equal(decoder.bytes.length, 0);
    assert.equal(decoder.next(), NEED_MORE);
    decoder.keep();
    assert.equal(decoder.heldBytes, 0);
  });

  test('the buffer of a large command is released once the command is complete', () => {
    const large = bytesOf(respArrayOf('SET', 'a', 'v'.repeat(100_000)));
    const decoder = new RespDecoder(DEFAULT_RESP_LIMITS);
    for (const [chunk, progress, held] of [
      [large.slice(0, 50_000), NEED_MORE, 50_000],
      [large.slice(50_000), COMMAND_READY, 0],
    ] as const) {
      decoder.feed(chunk);
      assert.equal(decoder.next(), progress);
      decoder.keep();
      assert.equal(decoder.heldBytes, held);
    }
  });

  test('the buffer of a large command is released even if the next command has begun to arrive', () => {
    const decoder = new RespDecoder(DEFAULT_RESP_LIMITS);
    const large = bytesOf(respArrayOf('SET', 'a', 'v'.repeat(3_000_000)));
    decoder.feed(large.slice(0, 2_000_000));
    assert.equal(decoder.next(), NEED_MORE);
    decoder.keep();
    decoder.feed(large.slice(2_000_000, 2_000_001));
    assert.equal(decoder.next(), NEED_MORE);
    decoder.keep();
    assert.ok(decoder.heldBytes <= 4_100_000);
    const tail = new Uint8Array(large.length - 2_000_001 + 4);
    tail.set(large.subarray(2_000_001));
    tail.set(bytesOf('*1\r\n'), tail.length - 4);
    decoder.feed(tail);
    assert.equal(decoder.next(), COMMAND_READY);
    assert.equal(decoder.next(), NEED_MORE);
    decoder.keep();
    assert.ok(decoder.heldBytes <= 65_536, `${decoder.heldBytes} bytes held for four`);
    decoder.feed(bytesOf('$4\r\nPING\r\n'));
    assert.equal(decoder.next(), COMMAND_READY);
    assert.deepEqual(argumentsOf(decoder), ['PING']);
  });

  test('the argument offset arrays shrink after a command with 100,000 arguments', () => {
    const decoder = new RespDecoder(DEFAULT_RESP_LIMITS);
    decoder.feed(bytesOf(respArrayOf('DEL', ...Array.from({ length: 100_000 }, () => 'k'))));
    assert.equal(decoder.next(), COMMAND_READY);
    assert.equal(decoder.count, 100_001);
    assert.equal(decoder.next(), NEED_MORE);
    decoder.keep();
    assert.ok(decoder.starts.length <= 4096, `room for ${decoder.starts.length} ranges`);
    assert.equal(decoder.ends.length, decoder.starts.length);
    decoder.feed(bytesOf('ping\r\n*5'));
    assert.equal(decoder.next(), COMMAND_READY);
    assert.deepEqual(argumentsOf(decoder), ['ping']);
    assert.equal(decoder.next(), NEED_MORE);
    decoder.keep();
    decoder.feed(bytesOf('x'));
    assert.equal(decoder.next(), PROTOCOL_ERROR);
  });
});

describe('a command that is pushed back with rewind()', () => {
  const [first, second] = [respArrayOf('SET', 'k', 'value'), respArrayOf('GET', 'k')];

  test('is returned again after each rewind, ahead of input that arrives meanwhile', () => {
    const decoder = new RespDecoder(DEFAULT_RESP_LIMITS);
    decoder.feed(bytesOf(first + second.slice(0, 5)));
    for (const chunk of ['', second.slice(5), first]) {
      assert.equal(decoder.next(), COMMAND_READY);
      assert.deepEqual(argumentsOf(decoder), ['SET', 'k', 'value']);
      decoder.rewind();
      decoder.keep();
      if (chunk !== '') decoder.feed(bytesOf(chunk));
    }
    const rest: (readonly string[])[] = [];
    while (decoder.next() === COMMAND_READY) rest.push(argumentsOf(decoder));
    assert.deepEqual(rest, [
      ['SET', 'k', 'value'],
      ['GET', 'k'],
      ['SET', 'k', 'value'],
    ]);
  });

  test('stays buffered until it has been returned again, and is then released', () => {
    const decoder = new RespDecoder(DEFAULT_RESP_LIMITS);
    const large = respArrayOf('SET', 'k', 'v'.repeat(100_000));
    decoder.feed(bytesOf(large));
    assert.equal(decoder.next(), COMMAND_READY);
    decoder.rewind();
    decoder.keep();
    assert.ok(decoder.heldBytes >= large.length && decoder.heldBytes <= 2 * large.length);
    assert.equal(decoder.next(), COMMAND_READY);
    assert.equal(decoder.next(), NEED_MORE);
    decoder.keep();
    assert.equal(decoder.heldBytes, 0);
  });
});
