/** Sends a stream of random commands to both servers over several connections, and compares every pair of replies. */
import type { Command } from '@torc/commands/command';
import { COMMANDS } from '@torc/server/admin/server-commands';
import { KEYS, randomCommand } from '../../support/differential/arguments.ts';
import { suiteOf } from './collections/suites.ts';
import type { Coverage } from './coverage.ts';
import { ConnectionPair } from '../../support/differential/pair.ts';
import { SeededRandom } from '@torc/testkit/random-choices';
import { formatReplyAsOneLine, type ReplyTree } from '@torc/testkit/clients/reply-tree';
import type { RingLayout } from '@torc/testkit/processes/torc-ring';
import { isTorcOnly, RULES } from './rules.ts';

/**
 * Commands excluded from the random stream. They are slow, or change connection or server state in a way that needs a
 * scenario.
 */
const SCRIPTED: ReadonlySet<string> = new Set(
  [
    'client|kill client|pause client|unpause client|reply quit reset hello shutdown debug monitor swapdb',
    'flushdb flushall save bgsave scan wait config|set config|get config|resetstat config|rewrite info',
    'command command|info command|docs command|list command|count command|getkeys command|getkeysandflags',
    'slowlog|get slowlog|reset cluster|keyslot cluster|countkeysinslot cluster|getkeysinslot cluster|slots',
    'subscribe psubscribe ssubscribe unsubscribe punsubscribe sunsubscribe client|tracking',
    'eval eval_ro evalsha evalsha_ro fcall fcall_ro script|load function|load function|delete function|list',
    'acl|setuser acl|deluser acl|load acl|save acl|log acl|dryrun acl|cat',
    'cluster|shards cluster|nodes cluster|info cluster|myid cluster|help asking readonly readwrite',
  ].flatMap((names) => names.split(' ')),
);

/** Commands that Torc never allows inside MULTI, or only in some states, such as before any library is loaded. */
const NOT_IN_MULTI: ReadonlySet<string> = new Set(['keys', 'randomkey', 'function|restore', 'function|flush']);

const CONNECTIONS = 3;
const BATCH = 25;

/** The limits of `compareUntilCovered`. */
const EXTRA_ROUNDS = 30;
const EXTRA_ROUND_COMMANDS = 200;

interface Talk {
  readonly pair: ConnectionPair;
  /** The commands queued since MULTI, or `undefined` outside a transaction. */
  queue: { readonly row: Command; readonly sent: readonly string[] }[] | undefined;
}

export interface RandomRunOptions {
  /** Connections are assigned to these ports round-robin. */
  readonly torcPorts: readonly number[];
  /** The entries of the command table from which commands are generated. None may need a scenario. */
  readonly rows: readonly Command[];
  readonly redisPort: number;
  readonly seed: number;
  readonly commands: number;
  readonly protocol: 2 | 3;
  readonly coverage: Coverage;
  /** Set if the ports belong to a ring. */
  readonly layout?: RingLayout;
  /** Whether to continue after a difference is found. Useful for exploration. */
  readonly goesOn: boolean;
}

/** All commands that may appear in a random stream. Commands on collections have their own, in `collections`. */
export const RANDOM_RUN_COMMANDS: readonly Command[] = COMMANDS.rows
  .flatMap((row) => row.subcommands ?? [row])
  .filter(({ name }) => !SCRIPTED.has(name) && !isTorcOnly(name) && suiteOf(name) === undefined);

/** Runs a stream of random commands, and returns a description of each difference found. */
export async function compareRandomCommands(options: RandomRunOptions): Promise<string[]> {
  const { coverage, protocol, seed } = options;
  const random = new SeededRandom(seed);
  const talks: Talk[] = [];
  for (let n = 0; n < CONNECTIONS; n += 1) {
    const torcPort = options.torcPorts[n % options.torcPorts.length] as number;
    talks.push({
      pair: await ConnectionPair.open(torcPort, options.redisPort, protocol),
      queue: undefined,
    });
  }
  using checker = await ConnectionPair.open(options.torcPorts.at(-1) as number, options.redisPort, protocol);
  const problems: string[] = [];
  try {
    for (let sentSoFar = 0; sentSoFar < options.commands; sentSoFar += BATCH) {
      const talk = random.pick(talks);
      const batch = makeBatch(talk, options, random);
      const replies = await talk.pair.send(batch.map(({ command }) => command));
      replies.forEach(({ torc, redis }, i) => {
        const { row, command } = batch[i] as Made;
        const sent = command.map((arg) => arg.toString('latin1'));
        const problem = judge(talk, row, sent, torc, redis, coverage);
        if (problem === undefined) return;
        problems.push(`seed ${seed}, RESP${protocol}, command ${sentSoFar + i}: ${JSON.stringify(sent)}\n  ${problem}`);
      });
      problems.push(...(await differingState(checker, batch)).map((text) => `seed ${seed}, at ${sentSoFar}: ${text}`));
      if (problems.length > 0 && !options.goesOn) break;
    }
  } finally {
    for (const { pair } of talks) pair[Symbol.dispose]();
  }
  return problems;
}

/**
 * Sends further random calls of the commands that `uncovered` names, until it names none. Without this, it would depend
 * on the seed whether a command that is rarely chosen, or rarely valid, has ever succeeded.
 */
export async function compareUntilCovered(
  options: Omit<RandomRunOptions, 'rows' | 'commands' | 'protocol' | 'goesOn'>,
  uncovered: () => readonly string[],
): Promise<string[]> {
  using pair = await ConnectionPair.open(options.torcPorts[0] as number, options.redisPort, 2);
  await pair.one('FLUSHALL');
  for (let round = 0; round < EXTRA_ROUNDS && uncovered().length > 0; round += 1) {
    // SET and DEL are included because some commands need a key that exists, and others a key that does not.
    const names = new Set([...uncovered(), 'set', 'del']);
    const problems = await compareRandomCommands({
      ...options,
      rows: RANDOM_RUN_COMMANDS.filter(({ name }) => names.has(name)),
      seed: options.seed + round,
      commands: EXTRA_ROUND_COMMANDS,
      protocol: 2,
      goesOn: false,
    });
    if (problems.length > 0) return problems;
  }
  return [];
}

/** Compares the data stored in both servers. A command may give the same reply on both, yet leave different data. */
async function differingState(checker: ConnectionPair, batch: readonly Made[]): Promise<string[]> {
  const replies = await checker.send([
    ['SELECT', '0'],
    ['MGET', ...KEYS],
    ['SELECT', '1'],
    ['MGET', ...KEYS],
  ]);
  if (replies.every(({ torc, redis }) => formatReplyAsOneLine(torc) === formatReplyAsOneLine(redis))) return [];
  const sent = batch.map(({ command }) => JSON.stringify(command.map((arg) => arg.toString('latin1'))));
  const states = replies.map(
    ({ torc, redis }) => `torc  ${formatReplyAsOneLine(torc)}\n  redis ${formatReplyAsOneLine(redis)}`,
  );
  return [`what they hold differs behind\n  ${sent.join('\n  ')}\n  ${states.join('\n  ')}`];
}

interface Made {
  readonly row: Command;
  readonly command: Buffer[];
}

/**
 * Generates a batch of commands, mostly string, key and bitmap commands. Inside a transaction, EXEC is chosen more
 * often.
 */
function makeBatch(talk: Talk, { rows, layout }: RandomRunOptions, random: SeededRandom): Made[] {
  const batch: Made[] = [];
  const data = rows.filter(({ group }) => ['string', 'generic', 'bitmap'].includes(group));
  // Whether a transaction may be open. Once a batch contains MULTI, this stays true for the rest of the batch.
  let inside = talk.queue !== undefined;
  while (batch.length < BATCH) {
    const row =
      inside && random.chance(15)
        ? (COMMANDS.findByName('exec') as Command)
        : random.pick(random.chance(75) ? data : rows);
    if (inside && NOT_IN_MULTI.has(row.name)) continue;
    // In a sharded database, a queued DBSIZE also counts the later writes of its transaction.
    if (inside && layout === 'sharded' && row.name === 'dbsize') continue;
    const command = randomCommand(row, random);
    if (row.name === 'multi') inside = true;
    batch.push({ row, command });
  }
  return batch;
}

function judge(
  talk: Talk,
  row: Command,
  sent: readonly string[],
  torc: ReplyTree,
  redis: ReplyTree,
  coverage: Coverage,
): string | undefined {
  const isQueued = redis.text === 'QUEUED' && redis.kind === '+';
  const queue = talk.queue;
  if (isQueued) queue?.push({ row, sent });
  else if (row.name === 'multi' && redis.kind === '+') talk.queue = [];
  else if ((row.name === 'exec' || row.name === 'discard') && !isArityError(redis)) talk.queue = undefined;
  if (!isQueued) coverage.compared(row.name, redis.kind === '-');
  if (formatReplyAsOneLine(torc) === formatReplyAsOneLine(redis)) {
    if (row.name === 'exec' && redis.parts.length > 0)
      queue?.forEach((one, i) => coverage.compared(one.row.name, redis.parts[i]?.kind === '-'));
    return undefined;
  }
  const difference = `torc  ${formatReplyAsOneLine(torc)}\n  redis ${formatReplyAsOneLine(redis)}`;
  if (row.name === 'exec' && queue !== undefined && torc.parts.length === redis.parts.length && torc.parts.length > 0) {
    const wrong = queue.findIndex((one, i) => {
      const [a, b] = [torc.parts[i], redis.parts[i]] as [ReplyTree, ReplyTree];
      return (
        formatReplyAsOneLine(a) !== formatReplyAsOneLine(b) && RULES.get(one.row.name)?.allows(a, b, one.sent) !== true
      );
    });
    return wrong < 0 ? undefined : `of it ${JSON.stringify(queue[wrong]?.sent)}: ${difference}`;
  }
  return RULES.get(row.name)?.allows(torc, redis, sent) === true ? undefined : difference;
}

function isArityError({ kind, text }: ReplyTree): boolean {
  return kind === '-' && text?.includes('wrong number of arguments') === true;
}
