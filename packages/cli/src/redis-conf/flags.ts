/**
 * Separates the flags of redis-server from those of `torc start`. Any directive can be given as a flag followed by its
 * arguments: `--save 60 1`. A flag that both programs have is treated as Torc's, unless it is written in a form that
 * only Redis accepts, such as `--tls-cluster yes`.
 */
import { Option } from 'commander';
import { closestName } from '../settings/closest-name.ts';
import { DIRECTIVES, SECRET_DIRECTIVES, VARIADIC_DIRECTIVES } from './directives.ts';
import { type Directive, splitWords } from './reader.ts';

export interface SplitFlags {
  /** The arguments for Torc's own parser. */
  readonly own: string[];
  readonly directives: readonly Directive[];
  /** The names of the given flags whose values may contain a password. */
  readonly secrets: readonly string[];
}

/** These options exist only for `--help` and shell completion. Commander never parses them. */
export function commonRedisOptions(): readonly Option[] {
  return [
    new Option('--dir <directory>', 'the same as --data'),
    new Option('--maxclients <number>', 'the same as --max-connections'),
    new Option('--loglevel <level>', "--log-level with Redis's names").choices([
      'debug',
      'verbose',
      'notice',
      'warning',
      'nothing',
    ]),
    new Option('--user <rules...>', 'name and ACL rules of a user; can be repeated'),
    new Option('--include <file>', 'read another redis.conf'),
    new Option('--appendonly <answer>', 'unnecessary, because every write is durable').choices(['yes', 'no']),
    new Option('--save <rules...>', 'unnecessary, because every write is durable'),
  ];
}

/** `options` lists the flags of `torc start` itself. */
export function splitRedisFlags(args: readonly string[], options: readonly Option[]): SplitFlags {
  const own: string[] = [];
  const directives: Directive[] = [];
  const secrets: string[] = [];
  const rest = [...args];
  for (let arg = rest.shift(); arg !== undefined; arg = rest.shift()) {
    // Like Redis, accept a flag and its value in one argument. Kubernetes manifests often pass them that way.
    const words = /^--[\w-]+[ \t]/.test(arg) ? splitWords(arg) : undefined;
    if (words !== undefined) {
      rest.unshift(...words);
      continue;
    }
    const [, typed, attached] = /^--([\w.-]+)(?:=(.*))?$/s.exec(arg) ?? [];
    const name = typed?.toLowerCase() ?? '';
    if (SECRET_DIRECTIVES.test(name)) secrets.push(`--${name}`);
    const option = options.find(({ long }) => long === `--${typed}`);
    if (option === undefined ? isRedisFlag(name, options) : isSwitchWithAnswer(option, rest[0])) {
      const values = attached === undefined ? takeValues(rest, VARIADIC_DIRECTIVES.has(name)) : [attached];
      directives.push({ name, args: values, where: `--${name}` });
    } else if (option?.required !== true || attached !== undefined || rest.length === 0) own.push(arg);
    else own.push(arg, [rest.shift(), ...(name === 'bind' ? takeValues(rest, true) : [])].join(' '));
  }
  return { own, directives, secrets };
}

/** An unknown flag is assigned to the program with the most similar flag, so that the error can suggest that flag. */
function isRedisFlag(name: string, options: readonly Option[]): boolean {
  if (DIRECTIVES.has(name) || name === 'include') return true;
  const ownNames = ['help', ...options.map((option) => option.long?.slice(2) ?? '')];
  const meant = closestName(name, [...ownNames, ...DIRECTIVES.keys()]);
  return meant !== undefined && !ownNames.includes(meant);
}

/** Detects Redis's form of a boolean flag, `--tls-cluster yes`. Torc's boolean flags take no value. */
function isSwitchWithAnswer(option: Option, next = ''): boolean {
  return option.isBoolean() && DIRECTIVES.has(option.name()) && /^(yes|no|local)$/i.test(next);
}

/** Removes a flag's values from `rest`, and returns them. They end at the next flag, or at a `.conf` file name. */
function takeValues(rest: string[], isVariadic: boolean): string[] {
  const end = rest.findIndex(
    (word, index) => word.startsWith('--') || (isVariadic ? /^[^>~&%].*\.conf$/.test(word) : index > 0),
  );
  return rest.splice(0, end < 0 ? rest.length : end);
}
