/** The versions of a key that a reader has seen. A write with this context supersedes exactly those. */
import { CodecError } from '@torc/base/errors';
import { covers, unionVectors, type VersionVector } from '@torc/base/record/version-vector';
import { decodeVector, encodeVector } from '@torc/base/record/vector-codec';
import { hexBytes, hexText } from '@torc/base/hex';
import { TorcError } from './errors.ts';

/** Opaque, immutable, and of one key. `toString` and `Context.parse` carry it through a web page or a cookie. */
export class Context {
  /** Has seen nothing: a write with it supersedes nothing. */
  static readonly EMPTY: Context = new Context([]);
  /** As digits until it is needed: most contexts never are. */
  #seen: VersionVector | string;

  private constructor(seen: VersionVector | string) {
    this.#seen = seen;
  }

  /** Digits are trusted. @internal */
  static of(seen: VersionVector | string): Context {
    return new Context(seen);
  }

  /** Reads what `toString` gave. Anything else is `invalid`. */
  static parse(text: string): Context {
    try {
      return new Context(vectorOf(typeof text === 'string' ? text : ''));
    } catch (error) {
      if (!(error instanceof CodecError)) throw error;
      throw new TorcError('invalid', `invalid context: ${error.message}`, { cause: error });
    }
  }

  /** @internal */
  get vector(): VersionVector {
    if (typeof this.#seen === 'string') this.#seen = vectorOf(this.#seen);
    return this.#seen;
  }

  /** Whether it has seen all that another one has. */
  covers(other: Context): boolean {
    return other.vector.every(({ actor, upto }) => covers(this.vector, { actor, stamp: upto }));
  }

  /** The versions that either has seen. */
  union(other: Context): Context {
    return new Context(unionVectors(this.vector, other.vector));
  }

  /** Hexadecimal digits. */
  toString(): string {
    return typeof this.#seen === 'string' ? this.#seen : hexText(encodeVector(this.#seen));
  }
}

/** Throws a `CodecError`. @internal */
export function vectorOf(digits: string): VersionVector {
  const bytes = hexBytes(digits);
  if (bytes === undefined) throw new CodecError('no hexadecimal digits');
  return decodeVector(bytes);
}
