/** Warns of options that a call ignores. The compiler finds them only in TypeScript, and only in object literals. */
import { warnOnce } from './warnings.ts';

/** The options of a call. The type makes the compiler keep such a table complete. */
export type KnownOptions<Options> = {
  readonly [Name in keyof Options]-?: NonNullable<Options[Name]> extends boolean ? 'boolean' : 'other';
};

type OptionTable = Readonly<Record<string, 'boolean' | 'other'>>;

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

/** Warns once of each option that `known` lacks. `call` names the function in the warning. */
export function warnOfIgnoredOptions(call: string, options: unknown, known: OptionTable): void {
  if (options === undefined || options === null) return;
  if (typeof options !== 'object' || Array.isArray(options)) {
    return warn(`${call} ignores an argument that is not an object of options: ${listOf(known)}`);
  }
  for (const name in options) {
    const value = (options as Record<string, unknown>)[name];
    if (value === undefined || value === null) continue;
    if (!Object.hasOwn(known, name)) {
      // The argument may be data that was passed by mistake, so its names are quoted and shortened.
      warn(`${call} ignores the option ${JSON.stringify(name.slice(0, 64))}: ${adviceFor(name, known)}`);
    } else if (known[name] === 'boolean' && typeof value !== 'boolean') {
      warn(`the option ${name} of ${call} may be ignored, because it is neither true nor false`);
    }
  }
}

function warn(text: string): void {
  warnOnce('TORC_IGNORED_OPTION', text);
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
  const names = Object.keys(known);
  return names.length === 0 ? 'it has no options' : `its options are ${names.join(', ')}`;
}
