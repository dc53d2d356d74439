/** A command as its file writes it: without defaults, and without what follows from its other fields or its family. */
import type { AclCategory, Command, CommandGroup, KeySpec } from '../command.ts';
import { wrongArity } from '../errors.ts';
import { helpLines } from './help.ts';
import { arityOf } from './syntax.ts';

/** `arity` is given only where Redis announces another one than the syntax implies. */
interface Description
  extends Partial<Omit<Command, 'name' | 'keys' | 'isRead' | 'isSimple' | 'keySpecs' | 'subcommands'>> {
  readonly summary: string;
  /** By default a range is argument 1 alone. */
  readonly keySpecs?: readonly (Pick<KeySpec, 'flags'> & Partial<KeySpec>)[];
}

export type Subcommand = Description & Pick<Command, 'run'>;

export type Row = Subcommand & Pick<Command, 'name' | 'since'>;

/** A command with subcommands, which inherit its version, group and categories. Its HELP is made from their rows. */
export interface Container extends Description {
  readonly name: string;
  readonly since: string;
  readonly subcommands: Readonly<Record<string, Subcommand>>;
  /** Further defaults for the subcommands. */
  readonly shared?: Partial<Description>;
  /** The version of Redis that brought its HELP. */
  readonly helpSince: string;
}

const GROUP_CATEGORIES: Record<CommandGroup, readonly AclCategory[]> = {
  bitmap: ['bitmap'],
  cluster: [],
  connection: ['connection'],
  generic: ['keyspace'],
  scripting: ['scripting'],
  server: [],
  string: ['string'],
  transactions: ['transaction'],
};

/** The commands of these rows; `group` is for those that name none. */
export function family(group: CommandGroup, rows: readonly (Row | Container)[]): Command[] {
  return rows.map((row) =>
    'subcommands' in row ? container(row, row.group ?? group) : command(row, row.group ?? group),
  );
}

function container(row: Container, group: CommandGroup): Command {
  const { name, since, categories, shared } = row;
  const help: Row = {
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
  const run: Row['run'] = ({ reply }) => reply.error(wrongArity(row));
  return command({ arity: -2, categories: [], complexity: 'Depends on subcommand', run, ...row }, group, subcommands);
}

/**
 * All fields, in one order, so that all commands are objects of one shape. Every request looks at several fields, and
 * a field that stands elsewhere in every row costs a search each time.
 */
function command(row: Row, group: CommandGroup, subcommands?: readonly Command[]): Command {
  const keySpecs = row.keySpecs?.map((spec) => ({ first: 1, last: 0, step: 1, ...spec }));
  const keys = keyRange(keySpecs ?? []);
  return {
    name: row.name,
    writes: row.writes ?? false,
    arity: row.arity ?? arityOf(`${row.name.replace('|', ' ')} ${row.syntax ?? ''}`),
    flags: row.flags ?? [],
    keys,
    isRead: row.flags?.includes('readonly') === true,
    isSimple: keys[0] > 0 && keys[0] === keys[1] && row.places === undefined && !row.name.startsWith('torc.'),
    keySpecs,
    group,
    categories: row.categories ?? GROUP_CATEGORIES[group],
    tips: row.tips,
    since: row.since,
    summary: row.summary,
    complexity: row.complexity ?? 'O(1)',
    syntax: row.syntax ?? '',
    subcommands,
    places: row.places,
    begin: row.begin,
    mayQueue: row.mayQueue,
    failed: row.failed,
    run: row.run,
    onRing: row.onRing,
    comesAfterAll: row.comesAfterAll,
  };
}

/** The one range that covers adjacent ranges of keys. */
function keyRange(specs: readonly KeySpec[]): Command['keys'] {
  const head = specs[0];
  const tail = specs.at(-1);
  if (head === undefined || tail === undefined) return [0, 0, 0];
  return [head.first, tail.last < 0 ? tail.last : tail.first + tail.last, head.step];
}
