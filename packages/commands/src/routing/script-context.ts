/**
 * What a leader needs, besides the command itself, to run a forwarded script: the code, the caller's permissions, and
 * the slot. Numbers are varints, and a string is its length followed by its bytes.
 *
 *     context   position | flags: 1 for `isGuess`, 2 for `isScriptImplied` | user, a string | count of programs |
 *               each: name, SHA-1 and source, three strings
 *
 * The node that received the command resolves all names, so a leader needs neither its users nor its libraries.
 */
import type { ByteReader } from '@torc/base/byte-reader';
import type { ByteWriter } from '@torc/base/byte-writer';
import { latin1Text } from '@torc/base/bytes';
import { TorcLimitError } from '../errors.ts';

export interface ForwardedScriptContext {
  /** A ring position in the slot that the scripts may use. */
  readonly position: number;
  /** Whether `position` is only a guess, because the script declares no keys. */
  readonly isGuess: boolean;
  /** Whether the command is an EVALSHA whose script the sender has. `programs` then does not repeat its SHA-1. */
  readonly isScriptImplied: boolean;
  /** The caller's name and ACL rules (`scripting/caller-acl-codec.ts`). Empty if the caller may do everything. */
  readonly user: string;
  readonly programs: readonly ForwardedScriptSource[];
}

export interface ForwardedScriptSource {
  /** The name of a function, or empty for a script. */
  readonly name: string;
  readonly sha: string;
  /** Empty if the leader is expected to have the source. */
  readonly source: string;
}

/**
 * The data needed to send a script to a leader, and to send it again.
 *
 * EVALSHA and FCALL are first sent without the source, which a leader asks for if it lacks it. A script without
 * declared keys is first sent to the leader of slot 0, and again to the right leader if it uses a key of another slot.
 * In both cases the first attempt has written nothing.
 */
export interface ScriptPlan {
  readonly context: ForwardedScriptContext;
  readonly program: Omit<ForwardedScriptSource, 'name'>;
  readonly writes: boolean;
}

const IS_GUESS = 1;
const IS_SCRIPT_IMPLIED = 2;

/**
 * The first byte of a `ScriptResendNeededError` reply. No RESP reply starts with it, so a script cannot imitate one.
 */
export const SCRIPT_RESEND_REPLY_PREFIX = '?';

/**
 * A leader has not run a script, and wants the command again: with the script's `source`, or at the leader of another
 * ring position.
 */
export class ScriptResendNeededError extends TorcLimitError {
  constructor(wanted: 'source' | number) {
    super(`${SCRIPT_RESEND_REPLY_PREFIX}${wanted}\r\n`);
  }
}

/** Returns the context with the source or the position that a leader wants, or `undefined` if it already had that. */
export function amendedContext({ context, program }: ScriptPlan, wanted: string): ForwardedScriptContext | undefined {
  if (wanted !== 'source')
    return context.isGuess ? { ...context, position: Number(wanted) >>> 0, isGuess: false } : undefined;
  const [sent] = context.programs;
  const lacksSource = context.isScriptImplied || (sent?.source === '' && program.source !== '');
  if (!lacksSource) return undefined;
  return { ...context, isScriptImplied: false, programs: [{ ...program, name: sent?.name ?? '' }] };
}

export function encodeForwardedScriptContext(writer: ByteWriter, context: ForwardedScriptContext): void {
  const { position, isGuess, isScriptImplied, user, programs } = context;
  writer.varint(position);
  writer.varint((isGuess ? IS_GUESS : 0) | (isScriptImplied ? IS_SCRIPT_IMPLIED : 0));
  writeString(writer, user);
  writer.varint(programs.length);
  for (const { name, sha, source } of programs) {
    writeString(writer, name);
    writeString(writer, sha);
    writeString(writer, source);
  }
}

export function decodeForwardedScriptContext(reader: ByteReader, bytes: Uint8Array): ForwardedScriptContext {
  const position = reader.varint();
  const flags = reader.varint();
  const user = readString(reader, bytes);
  const programs: ForwardedScriptSource[] = [];
  for (let left = reader.varint(); left > 0; left -= 1) {
    programs.push({
      name: readString(reader, bytes),
      sha: readString(reader, bytes),
      source: readString(reader, bytes),
    });
  }
  return {
    position,
    isGuess: (flags & IS_GUESS) !== 0,
    isScriptImplied: (flags & IS_SCRIPT_IMPLIED) !== 0,
    user,
    programs,
  };
}

function writeString(writer: ByteWriter, text: string): void {
  writer.varint(text.length);
  const at = writer.grow(text.length);
  const { bytes } = writer;
  for (let i = 0; i < text.length; i += 1) bytes[at + i] = text.charCodeAt(i);
}

function readString(reader: ByteReader, bytes: Uint8Array): string {
  const start = reader.take(reader.varint());
  return latin1Text(bytes, start, reader.at);
}
