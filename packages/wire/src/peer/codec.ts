/**
 * Encodes and decodes peer messages (`docs/internals/protocols/peer-messages.md`). The encoding is canonical: a decoded
 * message encodes to the same bytes again.
 *
 * A message starts with its version, its kind and the sender's timestamp, followed by the fields in `layouts.ts`. It
 * has no length of its own, because the enclosing frame delimits it.
 */
import { assert } from '@torc/base/assert';
import { ByteReader } from '@torc/base/byte-reader';
import { ByteWriter } from '@torc/base/byte-writer';
import { readU32, readU53, totalBytesOf, writeU32, writeU53 } from '@torc/base/bytes';
import { CodecError } from '@torc/base/errors';
import type { FieldCodec } from './fields.ts';
import { MESSAGE_LAYOUTS, OPAQUE_BODY } from './layouts.ts';
import { requireLengthWithinPeerLimit } from './limits.ts';
import type { ForwardedCommandsEnvelope, GossipEnvelope, PeerMessage, ReplicationEnvelope } from './messages.ts';

const VERSION = 1;
const KIND_AT = 1;
const STAMP_AT = 2;
/** Size of the message header: version, kind and timestamp. */
const HEAD_BYTES = 10;

/** Offset of the body in a replication message (kind `lead`). The body follows the message header and a u32 length. */
export const REPLICATION_BODY_OFFSET: number = HEAD_BYTES + 4;

type Envelope = ReplicationEnvelope | ForwardedCommandsEnvelope | GossipEnvelope;
type Fields = FieldCodec<object> | typeof OPAQUE_BODY;

/** Maps the number of a message kind to its name and layout. */
const KINDS = new Map(
  Object.entries(MESSAGE_LAYOUTS).map(([kind, [number, fields]]) => [
    number,
    { kind: kind as PeerMessage['kind'], fields: fields as Fields },
  ]),
);

/** The exact size of the encoded message. Limits are not checked. */
export function encodedMessageBytes(message: PeerMessage): number {
  const fields = MESSAGE_LAYOUTS[message.kind][1] as Fields;
  if (fields !== OPAQUE_BODY) return HEAD_BYTES + fields.bytes(message);
  const { body, moreParts } = message as ReplicationEnvelope;
  return REPLICATION_BODY_OFFSET + body.length + (moreParts === undefined ? 0 : totalBytesOf(moreParts));
}

/**
 * Writes the message at `at` and returns its end offset. Throws a `CodecError` if it exceeds one of `PEER_LIMITS`, and
 * an `InvariantError` if a value does not fit its field. Some bytes may already have been written by then.
 */
export function encodeMessageInto(message: PeerMessage, into: Uint8Array, at: number): number {
  const length = requireLengthWithinPeerLimit('messageBytes', encodedMessageBytes(message));
  assert(at >= 0 && length <= into.length - at, 'the buffer is too small for the message');
  const fields = writeHead(message, length, into, at);
  let end: number;
  if (fields === OPAQUE_BODY) {
    const { body } = message as Envelope;
    into.set(body, at + REPLICATION_BODY_OFFSET);
    end = at + REPLICATION_BODY_OFFSET + body.length;
  } else {
    const writer = new ByteWriter(into, at + HEAD_BYTES);
    fields.write(writer, message);
    end = writer.end;
  }
  assert(end === at + length, 'the encoded message size differs from the computed size');
  return end;
}

/** Like `encodeMessageInto`, but does not copy the body. The encoded message is the concatenation of the results. */
export function encodeMessageInParts(message: ReplicationEnvelope | ForwardedCommandsEnvelope): Uint8Array[] {
  const head = new Uint8Array(REPLICATION_BODY_OFFSET);
  writeHead(message, requireLengthWithinPeerLimit('messageBytes', encodedMessageBytes(message)), head, 0);
  const moreParts = message.kind === 'lead' ? message.moreParts : undefined;
  return [head, message.body, ...(moreParts ?? [])];
}

/** Writes the header, and the length of an opaque body. Returns the layout of the rest. */
function writeHead({ kind, stamp }: PeerMessage, length: number, into: Uint8Array, at: number): Fields {
  assert(Number.isSafeInteger(stamp) && stamp >= 0, 'the stamp of a message is out of range');
  const layout = MESSAGE_LAYOUTS[kind];
  into[at] = VERSION;
  into[at + KIND_AT] = layout[0];
  writeU53(into, at + STAMP_AT, stamp);
  if (layout[1] === OPAQUE_BODY) writeU32(into, at + HEAD_BYTES, length - REPLICATION_BODY_OFFSET);
  return layout[1] as Fields;
}

/** The kind that the message at `start` claims to have. Nothing is validated. */
export function peekMessageKind(bytes: Uint8Array, start: number): PeerMessage['kind'] | undefined {
  return KINDS.get(bytes[start + KIND_AT] as number)?.kind;
}

/**
 * Decodes exactly `[start, end)`. Throws a `CodecError` unless the bytes are a canonical message.
 *
 * Byte fields are views of `bytes`, so the message keeps that array alive and changes if it is reused. Their contents
 * (records, documents) are not validated.
 */
export function decodeMessage(bytes: Uint8Array, start: number, end: number): PeerMessage {
  assert(start >= 0 && start <= end && end <= bytes.length, 'the message range is outside its buffer');
  const length = requireLengthWithinPeerLimit('messageBytes', end - start);
  if (length < HEAD_BYTES) throw wrongLength(HEAD_BYTES, length);
  if (bytes[start] !== VERSION)
    throw new CodecError(`unsupported peer message version ${bytes[start]}: expected version ${VERSION}`);
  const layout = KINDS.get(bytes[start + KIND_AT] as number);
  if (layout === undefined) throw malformed(STAMP_AT, `unknown kind ${bytes[start + KIND_AT]}`);
  const { kind, fields } = layout;
  const stamp = readU53(bytes, start + STAMP_AT);
  if (!Number.isSafeInteger(stamp)) throw malformed(HEAD_BYTES, 'integer exceeds 2^53 - 1');
  if (fields === OPAQUE_BODY) {
    const bodyBytes = length < REPLICATION_BODY_OFFSET ? 0 : readU32(bytes, start + HEAD_BYTES);
    if (length !== REPLICATION_BODY_OFFSET + bodyBytes) throw wrongLength(REPLICATION_BODY_OFFSET + bodyBytes, length);
    return { kind, stamp, body: bytes.subarray(start + REPLICATION_BODY_OFFSET, end) } as Envelope;
  }
  const reader = new ByteReader('peer message', bytes, start, end);
  reader.take(HEAD_BYTES);
  const message = { kind, stamp, ...fields.read(reader) };
  reader.finish();
  return message as PeerMessage;
}

function wrongLength(expected: number, length: number): CodecError {
  if (length > expected) return malformed(expected, `${length - expected} unexpected trailing bytes`);
  return malformed(length, `unexpected end of data: need ${expected} bytes, have ${length}`);
}

function malformed(at: number, problem: string): CodecError {
  return new CodecError(`peer message, near byte ${at}: ${problem}`);
}
