/** What a reader has seen of a key: handed back with a write, so that it supersedes that and nothing else. */
import { CodecError } from '@torc/base/errors';
import { covers, unionClocks, type Clock } from '@torc/base/record/clock';
import { decodeClock, encodeClock } from '@torc/base/record/clock-codec';
import { hexBytes, hexText } from '@torc/base/hex';
import { TorcError } from './errors.ts';

/** Opaque, immutable, and of one key. `toString` and `Context.parse` carry it through a web page or a cookie. */
export class Context {
  /** Has seen nothing: a write with it supersedes nothing. */
  static readonly EMPTY: Context = new Context([]);
  /** As digits until it is needed: most contexts never are. */
  #seen: Clock | string;

  private constructor(seen: Clock | string) {
    this.#seen = seen;
  }

  /** Digits are trusted. @internal */
  static of(seen: Clock | string): Context {
    return new Context(seen);
  }

  /** Reads what `toString` gave. Anything else is `invalid`. */
  static parse(text: string): Context {
    try {
      return new Context(clockOf(typeof text === 'string' ? text : ''));
    } catch (error) {
      if (!(error instanceof CodecError)) throw error;
      throw new TorcError('invalid', `this is no context: ${error.message}`, { cause: error });
    }
  }

  /** @internal */
  get clock(): Clock {
    if (typeof this.#seen === 'string') this.#seen = clockOf(this.#seen);
    return this.#seen;
  }

  /** Whether it has seen all that another one has. */
  covers(other: Context): boolean {
    return other.clock.every(({ actor, upto }) => covers(this.clock, { actor, stamp: upto }));
  }

  /** What either has seen. */
  union(other: Context): Context {
    return new Context(unionClocks(this.clock, other.clock));
  }

  /** Hexadecimal digits. */
  toString(): string {
    return typeof this.#seen === 'string' ? this.#seen : hexText(encodeClock(this.#seen));
  }
}

/** Throws a `CodecError`. @internal */
export function clockOf(digits: string): Clock {
  const bytes = hexBytes(digits);
  if (bytes === undefined) throw new CodecError('no hexadecimal digits');
  return decodeClock(bytes);
}
