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
import { totalBytesOf } from '@torc/base/bytes';
import { CodecError } from '@torc/base/errors';
import type { FieldCodec } from './fields.ts';
import { opaqueMessageBodyCodec, MESSAGE_LAYOUTS } from './layouts.ts';
import { requireLengthWithinPeerLimit } from './limits.ts';
import type { ForwardedCommandsEnvelope, PeerMessage, ReplicationEnvelope } from './messages.ts';

const VERSION = 1;
/** Size of the message header: version, kind and timestamp. */
const HEAD_BYTES = 10;

/** Offset of the body in a replication message (kind `lead`). The body follows the message header and a u32 length. */
export const REPLICATION_BODY_OFFSET: number = HEAD_BYTES + 4;

/** Maps the number of a message kind to its name and layout. */
const KINDS = new Map(
  Object.entries(MESSAGE_LAYOUTS).map(([kind, [number, body]]) => [number, { kind, body: body as FieldCodec<object> }]),
);

function bodyOf(kind: PeerMessage['kind']): FieldCodec<object> {
  return MESSAGE_LAYOUTS[kind][1] as FieldCodec<object>;
}

/** The exact size of the encoded message. Limits are not checked. */
export function encodedMessageBytes(message: PeerMessage): number {
  if (message.kind === 'lead' && message.moreParts !== undefined)
    return REPLICATION_BODY_OFFSET + message.body.length + totalBytesOf(message.moreParts);
  if (message.kind === 'lead' || message.kind === 'run') return REPLICATION_BODY_OFFSET + message.body.length;
  return HEAD_BYTES + bodyOf(message.kind).bytes(message);
}

/**
 * Writes the message at `at` and returns its end offset. Throws a `CodecError` if it exceeds one of `PEER_LIMITS`, and
 * an `InvariantError` if a value does not fit its field. Some bytes may already have been written by then.
 */
export function encodeMessageInto(message: PeerMessage, into: Uint8Array, at: number): number {
  const length = requireLengthWithinPeerLimit('messageBytes', encodedMessageBytes(message));
  assert(at >= 0 && length <= into.length - at, 'the buffer is too small for the message');
  const writer = new ByteWriter(into, at);
  writeHead(writer, message);
  bodyOf(message.kind).write(writer, message);
  assert(writer.end === at + length, 'the encoded message size differs from the computed size');
  return writer.end;
}

/** Like `encodeMessageInto`, but does not copy the body. The encoded message is the concatenation of the results. */
export function encodeMessageInParts(message: ReplicationEnvelope | ForwardedCommandsEnvelope): Uint8Array[] {
  const length = requireLengthWithinPeerLimit('messageBytes', encodedMessageBytes(message));
  const writer = new ByteWriter(REPLICATION_BODY_OFFSET);
  writeHead(writer, message);
  writer.u32(length - REPLICATION_BODY_OFFSET);
  const moreParts = message.kind === 'lead' ? message.moreParts : undefined;
  return [writer.bytes, message.body, ...(moreParts ?? [])];
}

function writeHead(writer: ByteWriter, { kind, stamp }: PeerMessage): void {
  assert(Number.isSafeInteger(stamp) && stamp >= 0, 'the stamp of a message is out of range');
  writer.u8(VERSION);
  writer.u8(MESSAGE_LAYOUTS[kind][0]);
  writer.u53(stamp);
}

/**
 * Decodes exactly `[start, end)`. Throws a `CodecError` unless the bytes are a canonical message.
 *
 * Byte fields are views of `bytes`, so the message keeps that array alive and changes if it is reused. Their contents
 * (records, documents) are not validated.
 */
export function decodeMessage(bytes: Uint8Array, start: number, end: number): PeerMessage {
  assert(start >= 0 && start <= end && end <= bytes.length, 'the message range is outside its buffer');
  requireLengthWithinPeerLimit('messageBytes', end - start);
  const reader = new ByteReader('peer message', bytes, start, end);
  const version = reader.u8();
  if (version !== VERSION) {
    throw new CodecError(`unsupported peer message version ${version}: expected version ${VERSION}`);
  }
  const number = reader.u8();
  const layout = KINDS.get(number);
  if (layout === undefined) throw reader.error(`unknown kind ${number}`);
  const { kind, body } = layout;
  const stamp = reader.u53();
  // Replication messages are built without an object spread. A spread calls into the V8 runtime, which takes longer
  // than all other work in decoding a small message.
  const message =
    body === opaqueMessageBodyCodec
      ? { kind, stamp, body: opaqueMessageBodyCodec.read(reader).body }
      : { kind, stamp, ...body.read(reader) };
  reader.finish();
  return message as PeerMessage;
}
