/**
 * Defines `CommandTableRow`, the short form in which source files declare commands. The function `defineCommandGroup`
 * expands such declarations into complete commands by adding defaults and derived fields.
 */
import { assert } from '@torc/base/assert';
import type { ServicesForCommands } from '../call.ts';
import type {
  CommandSecurityTraits,
  AclCategory,
  Command,
  CommandHandlers,
  CommandGroup,
  CommandInfo,
  KeySpec,
  CommandPubSubTraits,
  CommandRoutingTraits,
  ArgsPredicate,
  CommandTransactionTraits,
} from '../command.ts';
import { wrongArity } from '../errors.ts';
import { arityOf, helpLines, maxArityOf } from './syntax.ts';

type CallTraits = 'isBlind' | 'isHintable' | 'isSeparable' | 'hasShortReply' | 'comesAfterAll';

/** Specify `arity` only if Redis reports a different arity than the syntax implies. */
interface Declaration<Server extends ServicesForCommands>
  extends Partial<Omit<CommandInfo, 'name' | 'keySpecs' | 'maxArity'>>,
    Partial<CommandHandlers<Server>>,
    Omit<CommandRoutingTraits, CallTraits | 'replyIfChanged'>,
    Partial<Record<CallTraits, boolean | ArgsPredicate>>,
    CommandTransactionTraits,
    CommandPubSubTraits,
    CommandSecurityTraits {
  readonly summary: string;
  /** The command's key specifications. One that gives no positions covers only argument 1. */
  readonly keySpecs?: readonly (Pick<KeySpec, 'flags'> & Partial<KeySpec>)[];
  readonly replyIfChanged?: string | Command['replyIfChanged'];
  readonly isQuick?: boolean;
  readonly timesAsyncWork?: boolean;
  readonly needsConnection?: boolean;
}

export type Subcommand<Server extends ServicesForCommands = ServicesForCommands> = Declaration<Server> &
  Pick<CommandHandlers<Server>, 'run'>;

export type CommandTableRow<Server extends ServicesForCommands = ServicesForCommands> = Subcommand<Server> &
  Pick<Command, 'name' | 'since'>;

/** A command with subcommands, which inherit its version, group and categories. Its HELP is generated. */
export interface ContainerCommandRow<Server extends ServicesForCommands = ServicesForCommands>
  extends Declaration<Server> {
  readonly name: string;
  readonly since: string;
  readonly subcommands: Readonly<Record<string, Subcommand<Server>>>;
  /**
   * Default declaration fields for all subcommands, in addition to the fields that they inherit from the parent
   * command.
   */
  readonly shared?: Partial<Declaration<Server>>;
  /** The Redis version that introduced the HELP subcommand. */
  readonly helpSince: string;
}

/** Constant RESP replies that a command's `replyIfChanged` can return. */
export const OK_REPLY = '+OK\r\n';
export const INTEGER_ONE_REPLY = ':1\r\n';

const GROUP_CATEGORIES: Record<CommandGroup, readonly AclCategory[]> = {
  bitmap: ['bitmap'],
  cluster: [],
  connection: ['connection'],
  generic: ['keyspace'],
  geo: ['geo'],
  hash: ['hash'],
  hyperloglog: ['hyperloglog'],
  json: ['json'],
  list: ['list'],
  pubsub: [],
  scripting: ['scripting'],
  search: ['search'],
  server: [],
  set: ['set'],
  'sorted-set': ['sortedset'],
  stream: ['stream'],
  string: ['string'],
  transactions: ['transaction'],
};

const COLLECTION_GROUPS: readonly CommandGroup[] = ['geo', 'hash', 'json', 'list', 'set', 'sorted-set', 'stream'];

/**
 * Builds commands from their declarations, with `group` as the default group. A command that needs a particular
 * `Server` type must be added only to that server's table.
 */
export function defineCommandGroup<Server extends ServicesForCommands>(
  group: CommandGroup,
  rows: readonly (CommandTableRow<Server> | ContainerCommandRow<Server>)[],
): Command[] {
  return (rows as readonly unknown[] as readonly (CommandTableRow | ContainerCommandRow)[]).map((row) =>
    'subcommands' in row ? container(row, row.group ?? group) : command(row, row.group ?? group),
  );
}

function container(row: ContainerCommandRow, group: CommandGroup): Command {
  const { name, since, categories = GROUP_CATEGORIES[group], shared } = row;
  const help: CommandTableRow = {
    name: 'help',
    flags: ['loading', 'stale'],
    since: row.helpSince,
    summary: 'Lists the subcommands.',
    run: ({ reply }) => reply.value(helpLines(name, subcommands)),
  };
  const rows = Object.entries(row.subcommands).map(([word, one]) => ({ name: word, since, ...shared, ...one }));
  const subcommands: Command[] = [...rows, help]
    .map((one) => command({ categories, ...one, name: `${name}|${one.name}` }, group))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  const run: CommandTableRow['run'] = ({ reply }) => reply.error(wrongArity(row));
  return command({ arity: -2, categories: [], complexity: 'Depends on subcommand', run, ...row }, group, subcommands);
}

/** Sets every field in one order, so that all commands share one hidden class and property access stays fast. */
// oxlint-disable-next-line max-lines-per-function -- one object literal must set every field
function command(row: CommandTableRow, group: CommandGroup, subcommands?: readonly Command[]): Command {
  const isCollectionGroup = COLLECTION_GROUPS.includes(group);
  const { name, writes = false, acrossSlots, opensCollections = isCollectionGroup } = row;
  const { keySpecs, keys, flags, hasOneKey } = keysOf(row);
  const isBlind = traitOf(row.isBlind ?? false);
  const byDefault = writes ? isBlind : true;
  const returnsData = !writes || keySpecs.length === 0 || keySpecs.some((spec) => spec.flags.includes('access'));
  const isSplit = acrossSlots !== undefined && acrossSlots !== 'values';
  assert(!isSplit || (keys[0] === 1 && keys[1] === -1), `to be split, ${name} must have keys in all its arguments`);
  const wholeSyntax = `${name.replace('|', ' ')} ${row.syntax ?? ''}`;
  return {
    name,
    writes,
    arity: row.arity ?? arityOf(wholeSyntax),
    maxArity: name.startsWith('torc.') && subcommands === undefined ? maxArityOf(wholeSyntax) : Infinity,
    flags,
    keys,
    isRead: flags.includes('readonly'),
    isSimple: hasOneKey && row.optionsAt === undefined && row.onRing === undefined,
    mayWaitForMemory:
      row.begin === undefined &&
      (keys[0] > 0 || opensCollections || row.runsQueue === true || row.script !== undefined),
    runsInScripts: !flags.includes('noscript') && !flags.includes('admin') && row.optionsAt === undefined,
    hasMovableKeys: flags.includes('movablekeys'),
    isQuick: row.isQuick ?? flags.includes('fast'),
    timesAsyncWork: row.timesAsyncWork ?? (row.categories ?? GROUP_CATEGORIES[group]).includes('keyspace'),
    keySpecs,
    group,
    categories: row.categories ?? GROUP_CATEGORIES[group],
    tips: row.tips,
    since: row.since,
    summary: row.summary,
    isInternal: row.isInternal ?? false,
    complexity: row.complexity ?? 'O(1)',
    syntax: row.syntax ?? '',
    subcommands,
    run: row.run,
    begin: row.begin,
    mayQueue: row.mayQueue,
    longWork: row.longWork,
    blocking: row.blocking,
    failed: row.failed,
    places: row.places,
    onRing: row.onRing,
    isBlind,
    isHintable: traitOf(row.isHintable ?? (opensCollections ? false : byDefault)),
    isSeparable: traitOf(row.isSeparable ?? byDefault),
    hasShortReply: traitOf(row.hasShortReply ?? (returnsData ? isBlind : true)),
    replyIfChanged: replyIfChangedOf(row, isBlind),
    acrossSlots,
    scansRing: row.scansRing,
    checkLimits: row.checkLimits,
    optionsAt: row.optionsAt,
    comesAfterAll: row.comesAfterAll === undefined ? undefined : traitOf(row.comesAfterAll),
    isForwarded: row.isForwarded,
    forward: row.forward,
    onLeaderReply: row.onLeaderReply,
    skipsQueue: row.skipsQueue,
    runsQueue: row.runsQueue,
    script: row.script,
    selects: row.selects,
    loadsScript: row.loadsScript,
    coversDatabase: row.coversDatabase,
    opensCollections,
    needsRoom: flags.includes('denyoom'),
    channels: row.channels,
    publishes: row.publishes,
    runsWhileSubscribed: row.runsWhileSubscribed,
    keyAccess: row.keyAccess,
    everyKeyAccess: row.everyKeyAccess,
    patternRefusal: row.patternRefusal,
    prefixAt: row.prefixAt,
    databases: row.databases,
    isSecret: row.isSecret,
    needsConnection: row.needsConnection ?? group === 'transactions',
  };
}

function keysOf(row: CommandTableRow): Pick<Command, 'keySpecs' | 'keys' | 'flags'> & { readonly hasOneKey: boolean } {
  const keySpecs = (row.keySpecs ?? []).map((spec) => ({ first: (spec.countAt ?? 0) + 1, last: 0, step: 1, ...spec }));
  const fixed = keySpecs.filter(({ countAt, find }) => countAt === undefined && find === undefined);
  const isMovable = fixed.length < keySpecs.length;
  const keys = keyRange(fixed);
  const flags = [...(row.flags ?? []), ...(isMovable ? ['movablekeys' as const] : [])];
  const hasOneKey = keys[0] > 0 && keys[0] === keys[1] && !isMovable && row.places === undefined;
  return { keySpecs, keys, flags, hasOneKey };
}

function traitOf(trait: boolean | ArgsPredicate): ArgsPredicate {
  return typeof trait === 'function' ? trait : () => trait;
}

function replyIfChangedOf({ replyIfChanged }: CommandTableRow, isBlind: ArgsPredicate): Command['replyIfChanged'] {
  if (typeof replyIfChanged === 'function') return replyIfChanged;
  return (args) => replyIfChanged ?? (isBlind(args) ? OK_REPLY : undefined);
}

/** Merges adjacent key specifications into one range: first key, last key and step. */
function keyRange(specs: readonly KeySpec[]): Command['keys'] {
  const head = specs[0];
  const tail = specs.at(-1);
  if (head === undefined || tail === undefined) return [0, 0, 0];
  return [head.first, tail.last < 0 ? tail.last : tail.first + tail.last, head.step];
}
