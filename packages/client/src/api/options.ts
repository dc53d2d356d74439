/**
 * Refuses the arguments and options that a call would ignore. The compiler finds them only in TypeScript, and unknown
 * options only in object literals.
 */
import { TorcError } from './errors.ts';

/** The types that are checked here. The call itself validates an option of the kind `other`, and all ranges. */
type Kind = 'boolean' | 'number' | 'string' | 'function' | 'array' | 'signal';

const KINDS: Readonly<Record<Kind, { readonly text: string; has(value: unknown): boolean }>> = {
  boolean: { text: 'true or false', has: (value) => typeof value === 'boolean' },
  number: { text: 'a number', has: (value) => typeof value === 'number' },
  string: { text: 'a string', has: (value) => typeof value === 'string' },
  function: { text: 'a function', has: (value) => typeof value === 'function' },
  array: { text: 'an array', has: (value) => Array.isArray(value) },
  signal: { text: 'an AbortSignal', has: (value) => 'aborted' in Object(value) },
};

type KindOf<Value> = [Value] extends [boolean]
  ? 'boolean'
  : [Value] extends [number]
    ? 'number'
    : [Value] extends [string]
      ? 'string'
      : [Value] extends [(...args: never[]) => unknown]
        ? 'function'
        : [Value] extends [readonly unknown[]]
          ? 'array'
          : [Value] extends [AbortSignal]
            ? 'signal'
            : 'other';

/** The options of a call. The type makes the compiler keep such a table complete. */
export type KnownOptions<Options> = { readonly [Name in keyof Options]-?: KindOf<NonNullable<Options[Name]>> };

export type OptionTable = Readonly<Record<string, Kind | 'other'>>;

/** The names that other libraries have for our options, in lower case and without separators. */
const SYNONYMS: Readonly<Record<string, RegExp>> = {
  expiresInMs: /^(ttl.*|ex|px|expires?|expires?in.*|expiry|expiration(ttl)?|maxage)$/,
  expiresAtMs: /^([ep]xat|expires?at.*)$/,
  ifAbsent: /^(nx|ifnotexists|onlyifnew)$/,
  bucket: /^(db|database)$/,
  nodes: /^(hosts?|hostname|port|socket|seeds|servers)$/,
  user: /^username$/,
  tls: /^ssl$/,
  level: /^consistency(level)?$/,
  waitMs: /^block$/,
  timeoutMs: /^(command|request)timeout$/,
  signal: /^abortsignal$/,
  prefix: /^(match|pattern)$/,
  limit: /^count$/,
  reverse: /^(rev|desc)$/,
  args: /^arg(v|uments)$/,
};

/** Advice for an option that only other calls have. */
const ELSEWHERE: Readonly<Record<string, string>> = {
  ifAbsent: 'only the put of a JSON view has ifAbsent, as in store.json().put(key, value, { ifAbsent: true })',
  expiresInMs: 'pass expiresInMs to the put of a whole key, or call expire on a view',
};

/**
 * Throws `invalid` unless `args` are at most `count` arguments, followed by the options in `known` if the call has
 * those. An argument that is `undefined` counts as absent.
 */
export function checkArguments(call: string, args: ArrayLike<unknown>, count: number, known?: OptionTable): void {
  for (let at = count; at < args.length; at += 1) {
    if (args[at] === undefined) continue;
    if (at === count && known !== undefined) checkOptions(call, args[at], known);
    else throw new TorcError('invalid', `${call} takes ${signatureOf(count, known)}, but has received ${args.length}`);
  }
}

/** An unknown option is refused even if it is `undefined`, because the mistake is in its name. */
export function checkOptions(call: string, options: unknown, known: OptionTable): void {
  // A Date, a Set or a RegExp has no properties, and would pass for empty options.
  if (Object.prototype.toString.call(options) !== '[object Object]')
    throw new TorcError('invalid', `${call} expects an object of options: ${listOf(known)}`);
  for (const name in options as object) {
    if (!Object.hasOwn(known, name)) {
      // The argument may be data that was passed by mistake, so its names are quoted and shortened.
      const quoted = JSON.stringify(name.slice(0, 64));
      throw new TorcError('invalid', `${call} has no option ${quoted}: ${adviceFor(name, known)}`);
    }
    const kind = known[name] ?? 'other';
    const value = (options as Record<string, unknown>)[name];
    if (kind !== 'other' && value !== undefined && value !== null && !KINDS[kind].has(value))
      throw new TorcError('invalid', `the option ${name} of ${call} must be ${KINDS[kind].text}`);
  }
}

function signatureOf(count: number, known: OptionTable | undefined): string {
  const total = known === undefined ? count : count + 1;
  const text = total === 0 ? 'no arguments' : total === 1 ? 'one argument' : `${total} arguments`;
  return known === undefined ? text : `${text}, including its options`;
}

function adviceFor(given: string, known: OptionTable): string {
  const word = given.toLowerCase().replaceAll(/[-_]/g, '');
  const isMeant = (name: string): boolean =>
    ['', 's', 'ms', 'bytes'].some((suffix) => word + suffix === name.toLowerCase()) ||
    SYNONYMS[name]?.test(word) === true;
  const meant = Object.keys(known).find(isMeant);
  if (meant !== undefined) return `use ${meant}${meant.endsWith('Ms') ? ', in milliseconds' : ''}`;
  return Object.entries(ELSEWHERE).find(([name]) => isMeant(name))?.[1] ?? listOf(known);
}

function listOf(known: OptionTable): string {
  return `its options are ${Object.keys(known).join(', ')}`;
}
