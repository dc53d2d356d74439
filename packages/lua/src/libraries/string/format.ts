/** Implements `string.format`, which follows C's `printf` with 64-bit integers, and adds `%q`. */
import { formatAbsoluteValue, isNegative } from '../../numbers/format.ts';
import type { Arguments } from '../../runtime/host-function.ts';
import type { Runtime } from '../../runtime/runtime.ts';
import { toInt64, toUint64 } from '../binary.ts';
import { StringBuilder } from '../string-builder.ts';

interface Directive {
  readonly flags: string;
  readonly width: number;
  readonly precision: number | undefined;
  readonly conversion: string;
}

const DIRECTIVE = /%([-+ #0]{0,6})(\d{0,2})(?:\.(\d{0,2}))?(.?)/sy;
const MAX_FLAGS = 5;
const DIRECTIVE_STEPS = 10;
const QUOTED: ReadonlyMap<string, string> = new Map(
  Object.entries({ '"': '\\"', '\\': '\\\\', '\n': '\\\n', '\r': '\\r', '\0': '\\000' }),
);

export function format(args: Arguments, runtime: Runtime): string {
  const template = args.string(0);
  const result = new StringBuilder(runtime);
  let copied = 0;
  let argument = 0;
  for (let at = template.indexOf('%'); at >= 0; at = template.indexOf('%', copied)) {
    result.add(template.slice(copied, at));
    if (template.charAt(at + 1) === '%') {
      result.add('%');
      copied = at + 2;
      continue;
    }
    argument += 1;
    if (argument >= args.count) throw args.error(argument, 'no value');
    runtime.spend(DIRECTIVE_STEPS);
    DIRECTIVE.lastIndex = at;
    const [whole = '', flags = '', width, precision, conversion = ''] = DIRECTIVE.exec(template) ?? [];
    if (flags.length > MAX_FLAGS) throw runtime.error('invalid format (repeated flags)');
    if (conversion >= '0' && conversion <= '9') throw runtime.error('invalid format (width or precision too long)');
    const directive = {
      flags,
      width: Number(width),
      precision: precision === undefined ? undefined : Number(precision),
      conversion,
    };
    if (conversion === 'q') addQuoted(result, args.string(argument));
    else result.add(convert(directive, args, argument, runtime));
    copied = at + whole.length;
  }
  result.add(template.slice(copied));
  return result.finish();
}

function convert(directive: Directive, args: Arguments, at: number, runtime: Runtime): string {
  const { conversion, precision } = directive;
  switch (conversion) {
    case 'd':
    case 'i':
      return formatInteger(directive, toInt64(args.number(at)), true);
    case 'o':
    case 'u':
    case 'x':
    case 'X':
      return formatInteger(directive, toUint64(args.number(at)), false);
    case 'e':
    case 'E':
    case 'f':
    case 'g':
    case 'G':
      return formatFloat(directive, args.number(at));
    case 'c': {
      const code = args.number(at);
      return beforeZeroByte(pad(directive, '', String.fromCharCode(Math.abs(code) < 2 ** 31 ? code & 0xff : 0), false));
    }
    case 's': {
      const text = args.string(at);
      // Lua passes only short strings to `printf`, which stops at a zero byte.
      if (precision === undefined && text.length >= 100) return text;
      return pad(directive, '', beforeZeroByte(text.slice(0, precision)), false);
    }
    default:
      throw runtime.error(`invalid option '%${beforeZeroByte(conversion)}' to 'format'`);
  }
}

function formatInteger(directive: Directive, value: bigint, isSigned: boolean): string {
  const { flags, precision, conversion } = directive;
  const isHexadecimal = conversion === 'x' || conversion === 'X';
  const radix = conversion === 'o' ? 8 : 10;
  let digits = (value < 0n ? -value : value).toString(isHexadecimal ? 16 : radix);
  if (precision !== undefined) digits = (value === 0n ? '' : digits).padStart(precision, '0');
  let prefix = isSigned ? signOf(flags, value < 0n) : '';
  if (flags.includes('#') && isHexadecimal && value !== 0n) prefix = '0x';
  if (flags.includes('#') && conversion === 'o' && !digits.startsWith('0')) digits = `0${digits}`;
  const text = pad(directive, prefix, digits, precision === undefined);
  return conversion === 'X' ? text.toUpperCase() : text;
}

function formatFloat(directive: Directive, value: number): string {
  const { flags, precision = 6, conversion } = directive;
  const style = conversion.toLowerCase() as 'e' | 'f' | 'g';
  const digits = formatAbsoluteValue(Math.abs(value), style, precision, flags.includes('#'));
  const text = pad(directive, signOf(flags, isNegative(value)), digits, Number.isFinite(value));
  return conversion === style ? text : text.toUpperCase();
}

function signOf(flags: string, isMinus: boolean): string {
  if (isMinus) return '-';
  if (flags.includes('+')) return '+';
  return flags.includes(' ') ? ' ' : '';
}

function pad({ flags, width }: Directive, prefix: string, text: string, allowsZeros: boolean): string {
  if (flags.includes('-')) return (prefix + text).padEnd(width);
  if (allowsZeros && flags.includes('0')) return prefix + text.padStart(width - prefix.length, '0');
  return (prefix + text).padStart(width);
}

function beforeZeroByte(text: string): string {
  const end = text.indexOf('\0');
  return end < 0 ? text : text.slice(0, end);
}

function addQuoted(result: StringBuilder, text: string): void {
  result.add('"');
  for (const char of text) result.add(QUOTED.get(char) ?? char);
  result.add('"');
}
