/** For the bodies of messages that have a codec of their own. */
import { CodecError } from '@torc/base/errors';

/** Undefined: the bytes are no such message. */
export function decoded<T>(decode: () => T): T | undefined {
  try {
    return decode();
  } catch (error) {
    if (!(error instanceof CodecError)) throw error;
    return undefined;
  }
}
