/**
 * Encodes a list of node boots (`docs/internals/formats/starts.md`). The format is used for two files: the node's own
 * boots, and the last known boot of each peer.
 */
import { asciiBytes, equalBytes, readU32, readU53, writeU32, writeU53 } from '@torc/base/bytes';
import { crc32c } from '@torc/base/crc32c';
import { DamageError, UnknownFormatError } from '@torc/base/errors';
import type { StartName } from '@torc/wire/peer/messages';

export interface NamedStart extends StartName {
  /** The numeric id of the node that started. It is stored as a u32. */
  readonly actor: number;
}

export interface StartList {
  /** Whether a peer has ever accepted the node's startup handshake while the node was using this disk. */
  readonly hasMet: boolean;
  readonly starts: readonly NamedStart[];
}

const MAGIC = asciiBytes('TORCSTA');
const VERSION = 1;
const HEAD_BYTES = 16;
const ITEM_BYTES = 16;
const CRC_BYTES = 4;

export function sameStart(a: StartName | undefined, b: StartName | undefined): boolean {
  return a !== undefined && b !== undefined && a.boot === b.boot && a.life === b.life;
}

export function encodeStarts({ hasMet, starts }: StartList): Uint8Array {
  const bytes = new Uint8Array(HEAD_BYTES + starts.length * ITEM_BYTES + CRC_BYTES);
  bytes.set(MAGIC);
  bytes[7] = VERSION;
  writeU32(bytes, 8, starts.length);
  bytes[12] = hasMet ? 1 : 0;
  let at = HEAD_BYTES;
  for (const { actor, boot, life } of starts) {
    writeU32(bytes, at, actor);
    writeU53(bytes, at + 4, boot);
    writeU32(bytes, at + 12, life);
    at += ITEM_BYTES;
  }
  writeU32(bytes, at, crc32c(bytes, 0, at));
  return bytes;
}

/** Throws a `DamageError` for malformed bytes. `path` is used only in error messages. */
export function decodeStarts(bytes: Uint8Array, path: string): StartList {
  const end = bytes.length - CRC_BYTES;
  const isIntact =
    bytes.length >= HEAD_BYTES + CRC_BYTES &&
    equalBytes(bytes, 0, MAGIC.length, MAGIC, 0, MAGIC.length) &&
    readU32(bytes, end) === crc32c(bytes, 0, end);
  if (isIntact && bytes[7] !== VERSION) throw new UnknownFormatError(path, bytes[7] as number);
  if (!isIntact || readU32(bytes, 8) * ITEM_BYTES !== end - HEAD_BYTES) {
    throw new DamageError(path, 0, 'the file that records node restarts is malformed or has a bad checksum');
  }
  const starts: NamedStart[] = [];
  for (let at = HEAD_BYTES; at < end; at += ITEM_BYTES) {
    starts.push({ actor: readU32(bytes, at), boot: readU53(bytes, at + 4), life: readU32(bytes, at + 12) });
  }
  return { hasMet: bytes[12] === 1, starts };
}
