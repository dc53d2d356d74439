/**
 * Encodes a list of node boots (`docs/internals/formats/starts.md`). The format is used for two files: the node's own
 * boots, and the last known boot of each peer.
 */
import { asciiBytes, equalBytes, readU32, readU53, writeU32, writeU53 } from '@torc/base/bytes';
import { crc32c } from '@torc/base/crc32c';
import { DamageError, UnknownFormatError } from '@torc/base/errors';
import type { NodeBootCountAndBootId } from '@torc/wire/peer/messages';

export interface NodeBoot extends NodeBootCountAndBootId {
  /** The numeric id of the node that started. It is stored as a u32. */
  readonly actor: number;
}

export interface NodeBootList {
  /** Whether a peer has ever accepted the node's startup handshake while the node was using this disk. */
  readonly wasAccepted: boolean;
  readonly starts: readonly NodeBoot[];
}

const MAGIC = asciiBytes('TORCSTA');
const VERSION = 1;
const HEAD_BYTES = 16;
const ITEM_BYTES = 16;
const CRC_BYTES = 4;

export function isSameBoot(a: NodeBootCountAndBootId | undefined, b: NodeBootCountAndBootId | undefined): boolean {
  return a !== undefined && b !== undefined && a.boot === b.boot && a.bootId === b.bootId;
}

export function encodeNodeBootList({ wasAccepted, starts }: NodeBootList): Uint8Array {
  const bytes = new Uint8Array(HEAD_BYTES + starts.length * ITEM_BYTES + CRC_BYTES);
  bytes.set(MAGIC);
  bytes[7] = VERSION;
  writeU32(bytes, 8, starts.length);
  bytes[12] = wasAccepted ? 1 : 0;
  let at = HEAD_BYTES;
  for (const { actor, boot, bootId } of starts) {
    writeU32(bytes, at, actor);
    writeU53(bytes, at + 4, boot);
    writeU32(bytes, at + 12, bootId);
    at += ITEM_BYTES;
  }
  writeU32(bytes, at, crc32c(bytes, 0, at));
  return bytes;
}

/** Throws a `DamageError` for malformed bytes. `path` is used only in error messages. */
export function decodeNodeBootList(bytes: Uint8Array, path: string): NodeBootList {
  const end = bytes.length - CRC_BYTES;
  const isIntact =
    bytes.length >= HEAD_BYTES + CRC_BYTES &&
    equalBytes(bytes, 0, MAGIC.length, MAGIC, 0, MAGIC.length) &&
    readU32(bytes, end) === crc32c(bytes, 0, end);
  if (isIntact && bytes[7] !== VERSION) throw new UnknownFormatError(path, bytes[7] as number);
  if (!isIntact || readU32(bytes, 8) * ITEM_BYTES !== end - HEAD_BYTES) {
    throw new DamageError(path, 0, 'the file that records node restarts is malformed or has a bad checksum');
  }
  const starts: NodeBoot[] = [];
  for (let at = HEAD_BYTES; at < end; at += ITEM_BYTES) {
    starts.push({ actor: readU32(bytes, at), boot: readU53(bytes, at + 4), bootId: readU32(bytes, at + 12) });
  }
  return { wasAccepted: bytes[12] === 1, starts };
}
