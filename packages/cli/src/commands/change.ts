/**
 * `torc add`, `remove`, `replace`, `weight` and `rebalance`. Each shows a plan, asks for confirmation, and waits until
 * the replicas have moved.
 */
import { Command } from 'commander';
import { addressText, parseAddress } from '@torc/server/settings/node-address';
import { formatReplicationFactor, parseReplicas } from '@torc/server/settings/replicas';
import { MEMBER_ARGUMENT_HELP, resolveMemberName } from '../membership-changes/member-name.ts';
import { type MembershipChangeFlags, runMembershipChange } from '../membership-changes/run-membership-change.ts';
import { parseDatabasesArgument } from '../flags/database-list.ts';
import { integerParser, rethrowAsArgumentError } from '../flags/flag-values.ts';
import { addNodeConnectionOptions } from '../flags/node-flags.ts';
import { runAndPrintExpectedErrors } from '../keys/with-store.ts';
import { type CommandHelp, addExamples } from '../command-help.ts';

const ADDRESS = 'host:port of a node that was started with --standby; append @peer-port if it uses a custom peer port';

const parseWeight = integerParser(1, 65_535);

/** Returns the arguments of `TORC.CHANGE`. `nameOf` resolves a member that may be given by its address. */
type OrderBuilder = (
  args: readonly string[],
  nameOf: (typed: string) => Promise<string>,
) => readonly string[] | Promise<readonly string[]>;

export function addMemberCommand(): Command {
  const command = new Command('add')
    .summary('add members')
    .description(
      'Add standby nodes to the ring, and move their share of the replicas to them. Nodes that are added together share one plan, so the data moves only once. Adding nodes to a standalone node creates a ring.',
    )
    .argument('<address...>', ADDRESS, (text, earlier?: readonly string[]) => [...(earlier ?? []), address(text)])
    .option(
      '--replicas <n>',
      'when a standalone node becomes a ring: the replicas of each key (default: its own --replicas, or 3)',
      (text) => formatReplicationFactor(rethrowAsArgumentError(() => parseReplicas(text))),
    )
    .option(
      '--sharded <list>',
      'the databases to shard, so that they spread over the new nodes too, such as 0',
      parseDatabasesArgument,
    )
    .option(
      '--unsharded <list>',
      'when a standalone node becomes a ring: the databases that stay unsharded; all others are sharded',
      parseDatabasesArgument,
    );
  const examples: CommandHelp['examples'] = [
    ['torc add 127.0.0.1:7382 127.0.0.1:7383 --dry-run', 'show the plan only'],
    ['torc add 127.0.0.1:7382 --sharded 0 --dry-run', 'show the plan for spreading database 0 too'],
    ['torc add 127.0.0.1:7382 --yes', ''],
  ];
  const notes = [
    'Start the new node first: torc start --standby --node n4 --port 7382 --data data/n4. A node that is started with --join instead of --standby adds itself, without showing a plan.',
    'An unsharded database does not spread over more nodes than it has replicas, and is sharded only if you say so. Without --sharded or --yes, a terminal asks about each one that is in use. Otherwise the plan names them, in JSON as plan.staysUnsharded. If the addition is refused, or cancelled before the new nodes are up, nothing is sharded.',
  ];
  return changing(command, { examples, notes }, (addresses) => {
    const pins = ['sharded', 'unsharded', 'replicas'].flatMap((option) => {
      const value = command.getOptionValue(option) as string | undefined;
      return value === undefined ? [] : [option.toUpperCase(), value];
    });
    return ['ADD', ...addresses, ...pins];
  });
}

export function removeMemberCommand(): Command {
  const command = new Command('remove')
    .summary('remove members')
    .description(
      'Move the replicas of members to the others, and remove them from the ring. Members that are removed together share one plan, so the data moves only once. This also works if they are down.',
    )
    .argument('<node...>', MEMBER_ARGUMENT_HELP)
    .option('--fewer-copies', 'proceed even if too few hosts remain to hold all copies of each key', false);
  const examples: CommandHelp['examples'] = [
    ['torc remove n4 --dry-run', 'show the plan only'],
    ['torc remove n4 --yes', ''],
  ];
  const notes = ['The node shuts down once it is removed, and cannot be restarted with the same data directory.'];
  return changing(command, { examples, notes }, async (nodes, nameOf) => {
    const names = await Promise.all(nodes.map(nameOf));
    // In the last place, the server would take this name for the option.
    names.sort((a, b) => Number(/^fewercopies$/i.test(b)) - Number(/^fewercopies$/i.test(a)));
    return ['REMOVE', ...names, ...(command.getOptionValue('fewerCopies') === true ? ['FEWERCOPIES'] : [])];
  });
}

export function replaceMemberCommand(): Command {
  const command = new Command('replace')
    .summary('replace a member with a new node')
    .description(
      'Add a standby node in place of a member, and remove that member. This also works if the member is down.',
    )
    .argument('<node>', 'name or host:port of the member to replace')
    .argument('<address>', ADDRESS, address);
  const examples: CommandHelp['examples'] = [
    ['torc replace n3 127.0.0.1:7383 --dry-run', 'show the plan only'],
    ['torc replace n3 127.0.0.1:7383 --dry-run --json | jq .plan.bytes', ''],
  ];
  const notes = [
    'A member that has only lost its disk does not need replacing: restart it with the same name and --join.',
  ];
  return changing(command, { examples, notes }, async ([node = '', at = ''], nameOf) => [
    'REPLACE',
    await nameOf(node),
    at,
  ]);
}

export function setMemberWeightCommand(): Command {
  const command = new Command('weight')
    .summary("change a member's share of the data")
    .description(
      'Set the weights of members, and move replicas until every member holds a share proportional to its weight.',
    )
    .argument('<node>', MEMBER_ARGUMENT_HELP)
    .argument('<weight>', 'the new weight, an integer; members start with 1 unless --weight was set', parseWeight)
    .argument(
      '[more...]',
      'further pairs of a node and its weight; they share one plan, so the data moves only once',
      (text, earlier?: readonly string[]) => [
        ...(earlier ?? []),
        (earlier?.length ?? 0) % 2 === 0 ? text : `${parseWeight(text)}`,
      ],
    );
  const examples: CommandHelp['examples'] = [
    ['torc weight n2 2 --dry-run', 'show the plan for giving n2 a double share of the data'],
    ['torc weight n1 2 n2 2 --dry-run', ''],
    ['torc weight n2 2 --yes --no-wait', ''],
  ];
  return changing(command, { examples }, async (args, nameOf) => {
    if (args.length % 2 !== 0) command.error(`error: missing weight of ${args.at(-1)}`);
    return ['WEIGHT', ...(await Promise.all(args.map(async (arg, at) => (at % 2 === 0 ? nameOf(arg) : arg))))];
  });
}

export function rebalanceCommand(): Command {
  const command = new Command('rebalance')
    .summary('distribute replicas evenly')
    .description(
      'Recompute the placement of replicas for the current members, and move replicas accordingly. This also regroups partitions so that each member replicates with only a few others. Regrouping makes writes cheaper, but can move two thirds of the data.',
    );
  const examples: CommandHelp['examples'] = [
    ['torc rebalance --dry-run', 'show whether any replicas would move'],
    ['torc rebalance --yes', ''],
  ];
  return changing(command, { examples }, () => ['REBALANCE']);
}

export function addMembershipChangeOptions(command: Command): void {
  command
    .option('-y, --yes', 'do not ask for confirmation', false)
    .option('--dry-run', 'show the plan without applying it', false)
    .option('--no-wait', 'exit as soon as the change has started')
    .option('--json', 'print the plan and the change as JSON; never prompts, so add --yes to apply the plan', false);
  addNodeConnectionOptions(command);
}

function changing(command: Command, help: CommandHelp, order: OrderBuilder): Command {
  addMembershipChangeOptions(command);
  addExamples(command, help);
  return command.action(() =>
    runAndPrintExpectedErrors(async () => {
      const flags = command.opts<MembershipChangeFlags>();
      const args = command.processedArgs.flat().map(String);
      return runMembershipChange(await order(args, (typed) => resolveMemberName(flags, typed.trim())), flags);
    }),
  );
}

function address(text: string): string {
  return rethrowAsArgumentError(() => addressText(parseAddress(text.trim())), '.');
}
