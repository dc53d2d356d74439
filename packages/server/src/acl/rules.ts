/**
 * Redis's ACL rules: words that modify a user, applied from left to right. Error messages match those of Redis.
 *
 * Rules must round-trip: applying `userRules(user)`, split at spaces, to a new user gives the same user. The ACL file
 * and the users document depend on this, so a word that would not round-trip is rejected.
 */
import { type CommandCatalog, parentCommandOf, asciiLowerCase } from '@torc/commands/acl/command-catalog';
import {
  ALL_KEYS,
  NEW_USER_DEFAULTS,
  NO_RIGHTS,
  KEY_READ_PERMISSION,
  type Selector,
  type User,
  KEY_WRITE_PERMISSION,
  hasAclFileSeparator,
} from '@torc/commands/acl/user';
import { RuleError, UNMATCHED_PARENTHESIS_ERROR } from '@torc/commands/acl/user-store';
import { CATEGORIES } from '@torc/commands/table/description';
import { hashPassword } from './passwords.ts';

const SYNTAX = 'Syntax error';
const UNKNOWN = 'Unknown command or category name in ACL';
const BAD_HASH = 'The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters';
const NO_SUCH_PASSWORD = 'The password you are trying to remove from the user does not exist';

export interface AclRuleParseOptions {
  readonly catalog: CommandCatalog;
  /**
   * Whether to accept command and category names that neither Torc nor Redis 7.0 has. ACL files may come from newer
   * servers or from servers with modules.
   */
  readonly keepsUnknown: boolean;
}

/**
 * Returns the user that results from applying ACL rules to `user`. A selector (rules in parentheses) may span several
 * of the `words`. Throws a `RuleError` for an invalid rule.
 */
export function applyRules(user: User, words: readonly string[], context: AclRuleParseOptions): User {
  return joinSelectors(words).reduce((before, rule) => applyRule(before, rule, context), user);
}

/** The user's rules that name a command or category that Torc does not have. */
export function rulesNamingUnknownCommands({ root, selectors }: User, { commands }: CommandCatalog): string[] {
  const categories = new Set(['all', ...[...commands.values()].flatMap((entry) => entry.categories)]);
  const hasEffect = (target: string): boolean => {
    if (target.startsWith('@')) return categories.has(target.slice(1));
    return commands.has(target) || commands.get(parentCommandOf(target))?.isContainer === false;
  };
  const rules = [root, ...selectors].flatMap((selector) => selector.commands);
  return [...new Set(rules.filter((rule) => !hasEffect(rule.slice(1))))];
}

function joinSelectors(words: readonly string[]): string[] {
  const rules: string[] = [];
  for (let at = 0; at < words.length; at += 1) {
    const first = at;
    const opening = words[first] as string;
    while (opening.startsWith('(') && words[at]?.endsWith(')') === false) at += 1;
    if (at === words.length) throw new RuleError(opening, UNMATCHED_PARENTHESIS_ERROR);
    rules.push(words.slice(first, at + 1).join(' '));
  }
  return rules;
}

function applyRule(user: User, rule: string, context: AclRuleParseOptions): User {
  const word = asciiLowerCase(rule);
  if (word === '') return user;
  if (word === 'on' || word === 'off') return { ...user, isOn: word === 'on' };
  if (word === 'nopass' || word === 'resetpass') return { ...user, isNopass: word === 'nopass', hashes: [] };
  if (word === 'sanitize-payload' || word === 'skip-sanitize-payload') return { ...user, sanitize: word };
  if (word === 'clearselectors') return { ...user, selectors: [] };
  if (word === 'reset') return { ...NEW_USER_DEFAULTS, sanitize: 'sanitize-payload' };
  if (/^[><#!]/.test(rule)) return applyPassword(user, rule);
  if (rule.startsWith('(')) return { ...user, selectors: [...user.selectors, parseSelector(rule, context)] };
  return { ...user, root: applySelectorRule(user.root, rule, context) };
}

function applyPassword(user: User, rule: string): User {
  const isHash = /^[#!]/.test(rule);
  if (isHash && !/^.[\da-f]{64}$/.test(rule)) throw new RuleError(rule, BAD_HASH);
  const hash = isHash ? rule.slice(1) : hashPassword(Buffer.from(rule.slice(1), 'latin1'));
  if (/^[>#]/.test(rule)) return { ...user, isNopass: false, hashes: [...new Set([...user.hashes, hash])] };
  if (!user.hashes.includes(hash)) throw new RuleError(rule, NO_SUCH_PASSWORD);
  return { ...user, hashes: user.hashes.filter((other) => other !== hash) };
}

function parseSelector(rule: string, context: AclRuleParseOptions): Selector {
  const words = rule.slice(1, -1).split(' ');
  // Reject an inner word that ends with `)`: written to an ACL file, it would end the selector early.
  if (words.some((word) => word.endsWith(')'))) throw new RuleError(rule, SYNTAX);
  try {
    return words
      .filter((word) => word !== '')
      .reduce((made, word) => applySelectorRule(made, word, context), NO_RIGHTS);
  } catch (error) {
    if (!(error instanceof RuleError)) throw error;
    throw new RuleError(rule, error.message);
  }
}

const ALIASES: ReadonlyMap<string, string> = new Map([
  ['allkeys', '~*'],
  ['allchannels', '&*'],
  ['allcommands', '+@all'],
  ['nocommands', '-@all'],
]);

function applySelectorRule(selector: Selector, given: string, context: AclRuleParseOptions): Selector {
  const word = asciiLowerCase(given);
  const rule = ALIASES.get(word) ?? given;
  if (hasAclFileSeparator(rule)) throw new RuleError(rule, SYNTAX);
  if (word === 'resetkeys') return { ...selector, keys: [] };
  if (word === 'resetchannels') return { ...selector, channels: [] };
  if (word === 'alldbs' || word === 'resetdbs') return { ...selector, databases: word === 'alldbs' ? undefined : [] };
  if (/^db=\d{1,5}(,\d{1,5})*$/.test(word)) {
    return { ...selector, databases: [...new Set(word.slice(3).split(',').map(Number))].sort((a, b) => a - b) };
  }
  if (/^[~%]/.test(rule)) return { ...selector, keys: withKeys(selector, rule) };
  if (rule.startsWith('&')) return { ...selector, channels: withChannel(selector, rule) };
  if (/^[+-]/.test(rule)) return { ...selector, commands: withCommand(selector, rule, context) };
  throw new RuleError(rule, SYNTAX);
}

function withKeys({ keys }: Selector, rule: string): Selector['keys'] {
  if (rule === '~*') return [ALL_KEYS];
  if (keys.includes(ALL_KEYS)) throw new RuleError(rule, afterWildcardError('allkeys', 'resetkeys', 'patterns'));
  const [, letters = 'rw', pattern] = /^(?:%([rw]+))?~(.*)$/is.exec(rule) ?? [];
  if (pattern === undefined) throw new RuleError(rule, SYNTAX);
  const known = keys.find((key) => key.pattern === pattern);
  const access =
    (/r/i.test(letters) ? KEY_READ_PERMISSION : 0) |
    (/w/i.test(letters) ? KEY_WRITE_PERMISSION : 0) |
    (known?.access ?? 0);
  if (pattern === '*' && access === ALL_KEYS.access) return [ALL_KEYS];
  const added = { pattern, access };
  return known === undefined ? [...keys, added] : keys.map((key) => (key === known ? added : key));
}

function withChannel({ channels }: Selector, rule: string): Selector['channels'] {
  if (rule === '&*') return ['*'];
  if (channels.includes('*')) throw new RuleError(rule, afterWildcardError('allchannels', 'resetchannels', 'channels'));
  return [...new Set([...channels, rule.slice(1)])];
}

function afterWildcardError(flag: string, reset: string, things: string): string {
  return `Adding a pattern after the * pattern (or the '${flag}' flag) is not valid and does not have any effect. Try '${reset}' to start with an empty list of ${things}`;
}

/** Drops earlier rules that the new one completely overrides, so the list does not grow with repeated changes. */
function withCommand({ commands }: Selector, given: string, context: AclRuleParseOptions): Selector['commands'] {
  const rule = asciiLowerCase(given);
  const target = rule.slice(1);
  if (target === '@all') return [rule];
  const problem = problemOf(rule, context);
  if (problem !== undefined) throw new RuleError(given, problem);
  const kept = commands.filter((other) => other.slice(1) !== target && !other.startsWith(`${target}|`, 1));
  return [...kept, rule];
}

function problemOf(rule: string, { catalog, keepsUnknown }: AclRuleParseOptions): string | undefined {
  const target = rule.slice(1);
  const unknown = keepsUnknown && /^@?[\w.|-]+$/.test(target) ? undefined : UNKNOWN;
  if (target.startsWith('@')) return CATEGORIES.includes(target.slice(1)) ? undefined : unknown;
  if (catalog.commands.has(target) || catalog.lacks(target)) return undefined;
  const bar = target.lastIndexOf('|');
  const parent = bar < 0 ? undefined : catalog.commands.get(target.slice(0, bar));
  if (parent === undefined) return catalog.lacks(parentCommandOf(target)) ? undefined : unknown;
  if (rule.startsWith('-')) return parent.isContainer ? unknown : UNKNOWN;
  if (parent.name.includes('|')) return 'Allowing first-arg of a subcommand is not supported';
  if (target.endsWith('|')) return SYNTAX;
  return parent.isContainer ? unknown : undefined;
}
