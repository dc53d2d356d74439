/**
 * Generates frames that a broken or hostile client might send: valid commands with random mutations. The same seed
 * gives the same bytes, so a failure can be reproduced.
 */
import type { Random } from '@torc/base/ports/random';
import { encodeCommandAsResp } from './raw-client.ts';

const seeds: readonly Buffer[] = [
  encodeCommandAsResp(['SET', 'garbage:a', 'value']),
  encodeCommandAsResp(['SET', 'garbage:b', 'x'.repeat(300), 'EX', '100', 'NX']),
  encodeCommandAsResp(['GET', 'garbage:a']),
  encodeCommandAsResp(['DEL', 'garbage:a', 'garbage:b', 'garbage:c']),
  encodeCommandAsResp(['EXISTS', '', '\0', 'garbage:b']),
  encodeCommandAsResp(['HELLO', '3', 'SETNAME', 'garbage']),
  encodeCommandAsResp(['SELECT', '1']),
  encodeCommandAsResp(['CLIENT', 'SETINFO', 'LIB-NAME', 'garbage']),
  encodeCommandAsResp(['COMMAND', 'DOCS', 'get']),
  encodeCommandAsResp(['INFO']),
  encodeCommandAsResp(['TTL', 'garbage:b']),
  encodeCommandAsResp([]),
  Buffer.from('PING\r\n'),
  Buffer.from('SET garbage:inline "quoted \\x00 value"\r\n'),
  Buffer.from('*-1\r\n$-1\r\n'),
  Buffer.from('*1\r\n*1\r\n*1\r\n$4\r\nPING\r\n'),
];

/** Edge-case values for length fields. */
const numbers = ['-1', '-2', '0', '00', '1', '+3', '65536', '2147483647', '2147483648', '4294967296', '1e9', '', ' 3'];
const hugeNumbers = ['9007199254740993', '9223372036854775807', '18446744073709551616', '9'.repeat(400)];

type Mutation = (frame: Buffer, draw: Random) => Buffer;

const mutations: readonly Mutation[] = [
  flipByte,
  cutTail,
  dropRange,
  repeatRange,
  insertNoise,
  changeNumber,
  (frame, draw) => Buffer.concat([frame, pick(seeds, draw)]),
  (frame, draw) => Buffer.concat([frame.subarray(0, draw.below(frame.length + 1)), pick(seeds, draw)]),
];

/**
 * Returns a frame with up to four mutations. One in eight is left intact, so that valid and invalid frames are mixed.
 */
export function randomMutatedRespFrame(draw: Random): Buffer {
  let frame = pick(seeds, draw);
  for (let left = draw.below(8) === 0 ? 0 : 1 + draw.below(4); left > 0; left--)
    frame = pick(mutations, draw)(frame, draw);
  return frame;
}

function pick<T>(items: readonly T[], draw: Random): T {
  return items[draw.below(items.length)] as T;
}

function flipByte(frame: Buffer, draw: Random): Buffer {
  if (frame.length === 0) return frame;
  const copy = Buffer.from(frame);
  const at = draw.below(copy.length);
  copy[at] = (copy[at] as number) ^ (1 << draw.below(8));
  return copy;
}

function cutTail(frame: Buffer, draw: Random): Buffer {
  return frame.subarray(0, draw.below(frame.length + 1));
}

function dropRange(frame: Buffer, draw: Random): Buffer {
  const from = draw.below(frame.length + 1);
  return Buffer.concat([frame.subarray(0, from), frame.subarray(from + 1 + draw.below(16))]);
}

function repeatRange(frame: Buffer, draw: Random): Buffer {
  const from = draw.below(frame.length + 1);
  const to = Math.min(frame.length, from + 1 + draw.below(32));
  return Buffer.concat([frame.subarray(0, to), frame.subarray(from)]);
}

function insertNoise(frame: Buffer, draw: Random): Buffer {
  const at = draw.below(frame.length + 1);
  const noise = Buffer.from(Array.from({ length: 1 + draw.below(24) }, () => draw.below(256)));
  return Buffer.concat([frame.subarray(0, at), noise, frame.subarray(at)]);
}

function changeNumber(frame: Buffer, draw: Random): Buffer {
  const text = frame.toString('latin1');
  const places = [...text.matchAll(/\d+/g)];
  if (places.length === 0) return frame;
  const place = pick(places, draw);
  const number = pick(draw.below(3) === 0 ? hugeNumbers : numbers, draw);
  return Buffer.from(text.slice(0, place.index) + number + text.slice(place.index + place[0].length), 'latin1');
}
