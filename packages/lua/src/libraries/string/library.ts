/** The `string` library (Lua 5.1 manual, section 5.4). Letters are those of ASCII, as in the C locale. */
import { MAX_RESULTS, type Arguments, type LibraryMembers } from '../../runtime/host-function.ts';
import type { Runtime } from '../../runtime/runtime.ts';
import type { Value } from '../../runtime/values.ts';
import { reverseBytes } from '../binary.ts';
import { StringBuilder } from '../string-builder.ts';
import { format } from './format.ts';
import { PatternCache } from './pattern.ts';
import { find, gmatch, gsub, match } from './search.ts';

/** A long string is converted in blocks, so that the conversion can be interrupted. */
const BLOCK_BYTES = 4096;

export function stringLibrary(): LibraryMembers {
  const patterns = new PatternCache();
  return {
    byte,
    char,
    dump: (args, runtime) => {
      args.callback(0);
      throw runtime.error('unable to dump given function');
    },
    find: (args, runtime) => find(args, runtime, patterns),
    format,
    gfind: (args, runtime) => gmatch(args, runtime, patterns),
    gmatch: (args, runtime) => gmatch(args, runtime, patterns),
    gsub: (args, runtime) => gsub(args, runtime, patterns),
    len: (args) => args.string(0).length,
    lower: (args, runtime) => changeCase(runtime, args.string(0), (ascii) => ascii.toLowerCase()),
    match: (args, runtime) => match(args, runtime, patterns),
    rep,
    reverse,
    sub: (args, runtime) => runtime.counted(substring(args.string(0), args.integer(1), args.integer(2, -1))),
    upper: (args, runtime) => changeCase(runtime, args.string(0), (ascii) => ascii.toUpperCase()),
  };
}

/** Positions are inclusive, start at 1, and count from the end if they are negative. */
function substring(text: string, first: number, last: number): string {
  const start = first < 0 ? text.length + first : first - 1;
  const end = last < 0 ? text.length + last + 1 : last;
  return text.slice(Math.max(0, start), Math.max(0, end));
}

function byte(args: Arguments, runtime: Runtime): Value[] {
  const text = args.string(0);
  const first = args.integer(1, 1);
  const bytes = substring(text, first, args.integer(2, first));
  if (bytes.length + args.count > MAX_RESULTS) throw runtime.error('stack overflow (string slice too long)');
  runtime.spend(bytes.length);
  const codes: Value[] = [];
  for (let at = 0; at < bytes.length; at += 1) codes.push(bytes.charCodeAt(at));
  return codes;
}

function char(args: Arguments, runtime: Runtime): string {
  const result = new StringBuilder(runtime);
  for (let at = 0; at < args.count; at += 1) {
    const code = args.int32(at);
    if (code < 0 || code > 255) throw args.error(at, 'invalid value');
    result.add(String.fromCharCode(code));
  }
  return result.finish();
}

function rep(args: Arguments, runtime: Runtime): string {
  const text = args.string(0);
  const count = Math.max(0, args.int32(1));
  runtime.allocateString(text.length * count);
  return runtime.materialize(text.repeat(count));
}

function reverse(args: Arguments, runtime: Runtime): string {
  const text = args.string(0);
  const result = new StringBuilder(runtime);
  for (let end = text.length; end > 0; end -= BLOCK_BYTES) {
    const block = text.slice(Math.max(0, end - BLOCK_BYTES), end);
    runtime.spend(block.length);
    result.add(reverseBytes(block));
  }
  return result.finish();
}

/** JavaScript would also change the case of bytes above 127, so `convert` gets only the runs of other bytes. */
function changeCase(runtime: Runtime, text: string, convert: (ascii: string) => string): string {
  const result = new StringBuilder(runtime);
  for (let start = 0; start < text.length; start += BLOCK_BYTES) {
    const block = text.slice(start, start + BLOCK_BYTES);
    runtime.spend(block.length >>> 1);
    result.add(block.replaceAll(/[^\x80-\xff]+/g, convert));
  }
  return result.finish();
}
