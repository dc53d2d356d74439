/** The `struct` library, which packs values into binary strings. Sizes and byte order default to those of x86-64. */
import { MAX_RESULTS, type Arguments, type LibraryMembers } from '../runtime/host-function.ts';
import { toNumber } from '../runtime/operators.ts';
import type { Runtime } from '../runtime/runtime.ts';
import type { Value } from '../runtime/values.ts';
import { decodeFloat, decodeInteger, encodeFloat, encodeInteger, reverseBytes, toUint64 } from './binary.ts';
import { StringBuilder } from './string-builder.ts';

export const STRUCT_LIBRARY: LibraryMembers = { pack, unpack, size };

const FIXED_SIZES: ReadonlyMap<string, number> = new Map(
  Object.entries({ b: 1, B: 1, h: 2, H: 2, l: 8, L: 8, T: 8, f: 4, d: 8, x: 1, s: 0 }),
);
const MAX_INTEGER_BYTES = 32;
const FIELD_STEPS = 10;

interface Field {
  /** The option's letter in the format. */
  readonly type: string;
  /** Zero if the size depends on the data. */
  readonly sizeBytes: number;
  /** The number of alignment bytes before the field. */
  readonly paddingBytes: number;
}

function pack(args: Arguments, runtime: Runtime): string {
  const format = new FormatReader(args, runtime);
  const result = new StringBuilder(runtime);
  let at = 1;
  for (let field = format.next(0); field !== undefined; field = format.next(result.length)) {
    const { type, sizeBytes } = field;
    result.add('\0'.repeat(field.paddingBytes + (type === 'x' ? 1 : 0)));
    if (type === 'x') continue;
    if (type === 's' || type === 'c') {
      const text = args.string(at);
      if (text.length < sizeBytes) throw args.error(at + 1, 'string too short');
      result.add(sizeBytes === 0 ? text : text.slice(0, sizeBytes));
      if (type === 's') result.add('\0');
    } else {
      const value = args.number(at);
      const isFloat = type === 'f' || type === 'd';
      result.add(format.ordered(isFloat ? encodeFloat(value, sizeBytes as 4 | 8) : encodeInteger(value, sizeBytes)));
    }
    at += 1;
  }
  return result.finish();
}

function unpack(args: Arguments, runtime: Runtime): Value[] {
  const format = new FormatReader(args, runtime);
  const data = args.string(1);
  let offset = args.integer(2, 1) - 1;
  if (offset === -1) throw args.error(2, 'offset must be 1 or greater');
  const values: Value[] = [];
  const take = (sizeBytes: number): string => {
    if (offset < 0 || offset + sizeBytes > data.length) throw args.error(1, 'data string too short');
    offset += sizeBytes;
    return data.slice(offset - sizeBytes, offset);
  };
  for (let field = format.next(offset); field !== undefined; field = format.next(offset)) {
    if (values.length >= MAX_RESULTS) throw runtime.error('stack overflow (too many results)');
    const { type } = field;
    offset += field.paddingBytes;
    const bytes = take(field.sizeBytes);
    if (type === 's') {
      const end = data.indexOf('\0', offset);
      runtime.spend(((end < 0 ? data.length : end) - offset) >>> 4);
      if (end < 0) throw runtime.error('unfinished string in data');
      values.push(runtime.counted(take(end + 1 - offset).slice(0, -1)));
    } else if (type === 'c' && field.sizeBytes === 0) {
      const sizeBytes = toNumber(runtime, values.pop());
      if (sizeBytes === undefined) throw runtime.error("format 'c0' needs a previous size");
      values.push(runtime.counted(take(Number(toUint64(sizeBytes)))));
    } else if (type === 'c') values.push(runtime.counted(bytes));
    else if (type === 'f' || type === 'd') values.push(decodeFloat(format.ordered(bytes)));
    else if (type !== 'x') values.push(decodeInteger(format.ordered(bytes), type === type.toLowerCase()));
  }
  values.push(offset + 1);
  return values;
}

function size(args: Arguments, runtime: Runtime): number {
  // Only this function ignores unknown letters and digits.
  const format = new FormatReader(args, runtime, /[ a-z\d]/i);
  let total = 0;
  for (let field = format.next(0); field !== undefined; field = format.next(total)) {
    if (field.type === 's') throw args.error(0, "option 's' has no fixed size");
    if (field.type === 'c' && field.sizeBytes === 0) throw args.error(0, "option 'c0' has no fixed size");
    total += field.paddingBytes + field.sizeBytes;
  }
  return total;
}

/** Reads the fields of the format in the first argument, and applies the options for byte order and alignment. */
class FormatReader {
  readonly #args: Arguments;
  readonly #runtime: Runtime;
  readonly #text: string;
  readonly #ignored: RegExp;
  #at = 0;
  #isBigEndian = false;
  #maxAlignment = 1;

  constructor(args: Arguments, runtime: Runtime, ignored: RegExp = / /) {
    this.#ignored = ignored;
    this.#args = args;
    this.#runtime = runtime;
    this.#text = args.string(0);
  }

  /** Returns the next field, which follows `offset` bytes of data. */
  next(offset: number): Field | undefined {
    for (;;) {
      this.#runtime.spend(FIELD_STEPS);
      const type = this.#text.charAt(this.#at);
      if (type === '' || type === '\0') return undefined;
      this.#at += 1;
      const sizeBytes = this.#sizeOf(type);
      if (sizeBytes === undefined) {
        this.#applyOption(type);
        continue;
      }
      const alignment = type === 'c' || sizeBytes === 0 ? 1 : Math.min(sizeBytes, this.#maxAlignment);
      return { type, sizeBytes, paddingBytes: (alignment - (offset & (alignment - 1))) & (alignment - 1) };
    }
  }

  /** Converts between big-endian bytes and the current byte order. */
  ordered(bytes: string): string {
    return this.#isBigEndian ? bytes : reverseBytes(bytes);
  }

  #sizeOf(type: string): number | undefined {
    if (type === 'c') return this.#number(1);
    if (type !== 'i' && type !== 'I') return FIXED_SIZES.get(type);
    const sizeBytes = this.#number(4);
    if (sizeBytes <= MAX_INTEGER_BYTES) return sizeBytes;
    throw this.#runtime.error(`integral size ${sizeBytes} is larger than limit of ${MAX_INTEGER_BYTES}`);
  }

  #applyOption(option: string): void {
    if (option === '>' || option === '<') {
      this.#isBigEndian = option === '>';
    } else if (option === '!') {
      const alignment = this.#number(8);
      if (alignment === 0 || (alignment & (alignment - 1)) !== 0) {
        throw this.#runtime.error(`alignment ${alignment} is not a power of 2`);
      }
      this.#maxAlignment = alignment;
    } else if (!this.#ignored.test(option)) {
      throw this.#args.error(0, `invalid format option '${option}'`);
    }
  }

  #number(fallback: number): number {
    let value: number | undefined;
    for (; /\d/.test(this.#text.charAt(this.#at)); this.#at += 1) {
      this.#runtime.spend(1);
      value = (value ?? 0) * 10 + Number(this.#text.charAt(this.#at));
      if (value >= 2 ** 31) throw this.#runtime.error('integral size overflow');
    }
    return value ?? fallback;
  }
}
