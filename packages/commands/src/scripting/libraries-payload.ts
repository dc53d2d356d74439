/**
 * The payload of FUNCTION DUMP and FUNCTION RESTORE: the sources of libraries as in an RDB file, and the trailer of a
 * DUMP payload.
 */
import { latin1Bytes, latin1Text } from '@torc/base/bytes';
import { CodecError } from '@torc/base/errors';
import { OPCODE } from '@torc/rdb/format';
import { parseDumpPayload, appendDumpTrailer } from '@torc/rdb/payload';
import { RdbInput, OVERSIZED_STRING_SENTINEL } from '@torc/rdb/read/input';
import { RdbOutput } from '@torc/rdb/write/rdb-output';
import { CommandAborted } from '../errors.ts';
import { LIBRARIES_TOO_LARGE, MAX_LIBRARIES_BYTES } from './libraries.ts';
import { MAX_SOURCE_BYTES } from './lua/interpreter.ts';

const MALFORMED = 'ERR the payload has a malformed library';

export function encodeFunctionDumpPayload(sources: readonly string[]): Uint8Array {
  const out = new RdbOutput(1024);
  for (const source of sources) {
    out.u8(OPCODE.library);
    out.string(latin1Bytes(source));
  }
  return appendDumpTrailer(out);
}

/** Yields the sources one by one. Throws a `CommandAborted` if the payload is invalid or exceeds a limit. */
export function* decodeFunctionDumpPayload(bytes: Uint8Array): Generator<string, void, void> {
  if (bytes.length > MAX_LIBRARIES_BYTES) throw new CommandAborted(LIBRARIES_TOO_LARGE);
  const payload = parseDumpPayload(bytes);
  if (payload === undefined) throw new CommandAborted('ERR DUMP payload version or checksum are wrong');
  const input = new RdbInput(MAX_SOURCE_BYTES);
  input.push(payload.value);
  let totalBytes = 0;
  while (input.unreadBytes > 0) {
    if (input.tryByte() !== OPCODE.library) throw new CommandAborted('ERR given type is not a function');
    const source = readSource(input);
    totalBytes += source.length;
    if (totalBytes > MAX_LIBRARIES_BYTES) throw new CommandAborted(LIBRARIES_TOO_LARGE);
    yield latin1Text(source);
  }
}

function readSource(input: RdbInput): Uint8Array {
  try {
    const source = input.tryString();
    if (source === undefined) throw new CommandAborted(MALFORMED);
    if (source === OVERSIZED_STRING_SENTINEL)
      throw new CommandAborted(`ERR a library may have at most ${MAX_SOURCE_BYTES} bytes`);
    return source;
  } catch (error) {
    throw error instanceof CodecError ? new CommandAborted(MALFORMED) : error;
  }
}
