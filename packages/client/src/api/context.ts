/** The causal context of a read: a version vector that the client passes back with its next write. */
import { CodecError } from '@torc/base/errors';
import { vectorCoversDot, unionVectors, type VersionVector } from '@torc/base/record/version-vector';
import { decodeVector, encodeVector } from '@torc/base/record/vector-codec';
import { decodeHex } from '@torc/base/hex';
import { TorcError } from './errors.ts';

/**
 * Identifies the versions of one key that a read has seen. A write with this context supersedes exactly those versions.
 * It is opaque and immutable; use `toString` and `Context.parse` to store it in a form or a cookie.
 */
export class Context {
  /** The empty context. A write with it supersedes no version. */
  static readonly EMPTY: Context = new Context([]);
  /** Kept as a hexadecimal string until first use, because most contexts are never decoded. */
  #seen: VersionVector | string;

  private constructor(seen: VersionVector | string) {
    this.#seen = seen;
  }

  /** Wraps a version vector, or its hexadecimal encoding, which is not validated here. @internal */
  static of(seen: VersionVector | string): Context {
    return new Context(seen);
  }

  /** Parses the output of `toString`. Throws a `TorcError` with code `invalid` for malformed input. */
  static parse(text: string): Context {
    try {
      return new Context(decodeHexVector(typeof text === 'string' ? text : ''));
    } catch (error) {
      if (!(error instanceof CodecError)) throw error;
      throw new TorcError('invalid', `invalid context: ${error.message}`, { cause: error });
    }
  }

  /** @internal */
  get vector(): VersionVector {
    if (typeof this.#seen === 'string') this.#seen = decodeHexVector(this.#seen);
    return this.#seen;
  }

  /** Whether this context includes every version that `other` includes. */
  covers(other: Context): boolean {
    return other.vector.every(({ actor, upto }) => vectorCoversDot(this.vector, { actor, stamp: upto }));
  }

  /** Returns a context that includes the versions of both. */
  union(other: Context): Context {
    return new Context(unionVectors(this.vector, other.vector));
  }

  /** Serializes the context as a hexadecimal string. */
  toString(): string {
    return typeof this.#seen === 'string' ? this.#seen : encodeVector(this.#seen).toHex();
  }
}

/** Decodes a hexadecimal version vector. Throws a `CodecError` if it is malformed. @internal */
export function decodeHexVector(digits: string): VersionVector {
  const bytes = decodeHex(digits);
  if (bytes === undefined) throw new CodecError('expected a hexadecimal string');
  return decodeVector(bytes);
}
