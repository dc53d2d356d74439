/** Tests the reply decoder with every reply type, split at every byte, and with malformed input. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { CodecError } from '@torc/base/errors';
import { encodeRespCommand } from '../../src/resp/encode-command.ts';
import { ErrorReply, MapReply, PushReply, type Reply } from '../../src/resp/reply.ts';
import { DEFAULT_REPLY_LIMITS, ReplyDecoder, type ReplyLimits } from '../../src/resp/reply-decoder.ts';
import { feedAll } from './feed.ts';

const SMALL: ReplyLimits = { bulkBytes: 20, lineBytes: 30, items: 6, depth: 3, replyBytes: 60 };

function bytesOf(text: string): Uint8Array {
  return Buffer.from(text, 'latin1');
}

function all(decoder: ReplyDecoder): Reply[] {
  const replies: Reply[] = [];
  for (let reply = decoder.next(); reply !== undefined; reply = decoder.next()) replies.push(reply);
  return replies;
}

const KINDS: readonly (readonly [string, Reply])[] = [
  ['+OK\r\n', 'OK'],
  ['+\r\n', ''],
  ['-UNKNOWN id=a1 too few replicas\r\n', new ErrorReply('UNKNOWN id=a1 too few replicas')],
  [':1234\r\n', 1234],
  [':-5\r\n', -5],
  [':9007199254740993\r\n', 9007199254740993n],
  ['(123456789012345678901\r\n', 123456789012345678901n],
  [',1.5e3\r\n', 1500],
  [',-inf\r\n', Number.NEGATIVE_INFINITY],
  ['#t\r\n', true],
  ['#f\r\n', false],
  ['_\r\n', null],
  ['$-1\r\n', null],
  ['*-1\r\n', null],
  ['$0\r\n\r\n', new Uint8Array(0)],
  ['$4\r\na\r\nb\r\n', Uint8Array.from([97, 13, 10, 98])],
  ['=6\r\ntxt:ab\r\n', Uint8Array.from([97, 98])],
  ['!5\r\nERR x\r\n', new ErrorReply('ERR x')],
  ['*0\r\n', []],
  ['*3\r\n:1\r\n*2\r\n+a\r\n*0\r\n$1\r\nz\r\n', [1, ['a', []], Uint8Array.from([122])]],
  ['~2\r\n:1\r\n:2\r\n', [1, 2]],
  ['>2\r\n+moved\r\n:2\r\n', new PushReply(['moved', 2])],
  [
    '%2\r\n+a\r\n:1\r\n+b\r\n*1\r\n_\r\n',
    new MapReply([
      ['a', 1],
      ['b', [null]],
    ]),
  ],
  ['|1\r\n+ttl\r\n:3\r\n+OK\r\n', 'OK'],
  ['*2\r\n|1\r\n+ttl\r\n:3\r\n:1\r\n:2\r\n', [1, 2]],
];

describe('ReplyDecoder', () => {
  for (const [text, wanted] of KINDS) {
    it(`decodes ${JSON.stringify(text)} whole and split at any byte`, () => {
      const bytes = bytesOf(text);
      for (let at = 0; at <= bytes.length; at += 1) {
        const decoder = new ReplyDecoder();
        decoder.push(bytes, 0, at);
        const early = decoder.next();
        assert.ok(at === bytes.length || early === undefined, `a reply after ${at} of ${bytes.length} bytes`);
        decoder.push(bytes, at, bytes.length);
        const reply = early === undefined ? decoder.next() : early;
        assert.deepEqual(reply, wanted);
        assert.equal(decoder.next(), undefined);
        assert.equal(decoder.unfinishedBytes, 0);
      }
    });
  }

  it('decodes a stream of every reply type, in one chunk and byte by byte', () => {
    const bytes = bytesOf(KINDS.map(([text]) => text).join(''));
    const wanted = KINDS.map(([, reply]) => reply);
    const whole = new ReplyDecoder();
    whole.push(bytes);
    assert.deepEqual(all(whole), wanted);
    const slow = new ReplyDecoder();
    const got: Reply[] = [];
    for (let at = 0; at < bytes.length; at += 1) {
      slow.push(bytes, at, at + 1);
      got.push(...all(slow));
    }
    assert.deepEqual(got, wanted);
  });

  it('throws a CodecError on invalid RESP, and on every later call', () => {
    const sins = [
      '?\r\n',
      '\r\n',
      '+a\rb\r\n',
      '+a\n',
      ':\r\n',
      ':1x\r\n',
      '$-2\r\n',
      '$01\r\n',
      '$1\r\nab\r\n',
      '#x\r\n',
    ];
    const more = [
      '_x\r\n',
      '*-2\r\n',
      '%-1\r\n',
      '~-1\r\n',
      '=-1\r\n',
      '=3\r\ntxt\r\n',
      ',x\r\n',
      '*1\r\n>0\r\n',
      '$1e3\r\n',
    ];
    for (const text of [...sins, ...more]) {
      const decoder = new ReplyDecoder();
      decoder.push(bytesOf(text));
      assert.throws(() => decoder.next(), CodecError, text);
      decoder.push(bytesOf('+OK\r\n'));
      assert.throws(() => decoder.next(), CodecError, `${text} then OK`);
    }
  });

  it('rejects a reply that exceeds a limit before the whole reply has arrived', () => {
    for (const text of ['$21\r\n', `+${'a'.repeat(31)}`, '*7\r\n', '%4\r\n', '*1\r\n*1\r\n*1\r\n*1\r\n']) {
      const decoder = new ReplyDecoder(SMALL);
      decoder.push(bytesOf(text));
      assert.throws(() => decoder.next(), CodecError, text);
    }
    const decoder = new ReplyDecoder(SMALL);
    decoder.push(bytesOf('*4\r\n$20\r\naaaaaaaaaaaaaaaaaaaa\r\n$20\r\naaaaaaaaaaaaaaaaaaaa\r\n$20'));
    assert.throws(() => decoder.next(), /a reply exceeds the size limit/);
  });

  it('a huge declared array or bulk length does not count as buffered bytes before its data arrives', () => {
    const decoder = new ReplyDecoder();
    decoder.push(bytesOf(`*${DEFAULT_REPLY_LIMITS.items}\r\n`));
    assert.equal(decoder.next(), undefined);
    decoder.push(bytesOf(`$${DEFAULT_REPLY_LIMITS.bulkBytes}\r\n`));
    assert.equal(decoder.next(), undefined);
    assert.ok(decoder.unfinishedBytes < 64);
  });

  it('a returned bulk string is unchanged when the input buffer is reused', () => {
    const decoder = new ReplyDecoder();
    decoder.push(bytesOf('$3\r\nabc\r\n'));
    const first = decoder.next();
    decoder.push(bytesOf('$3\r\nxyz\r\n'.repeat(5000)));
    all(decoder);
    assert.deepEqual(first, Uint8Array.from([97, 98, 99]));
  });
});

it('commandBytes encodes binary arguments that RespDecoder decodes unchanged', () => {
  const value = Uint8Array.from([0, 13, 10, 255]);
  const bytes = encodeRespCommand(['TORC.PUT', value, new Uint8Array(0)]);
  assert.equal(Buffer.from(bytes).toString('latin1'), '*3\r\n$8\r\nTORC.PUT\r\n$4\r\n\0\r\n\u00ff\r\n$0\r\n\r\n');
  assert.deepEqual(feedAll(bytes, []).commands, [['TORC.PUT', '\0\r\n\u00ff', '']]);
});
