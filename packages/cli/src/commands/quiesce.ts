/**
 * `torc quiesce`: transfers leadership away from a member, or from all members on a host, before a reboot. The members
 * keep their data. A host is quiesced member by member.
 */
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { Command, InvalidArgumentError, Option } from 'commander';
import type { QuiesceStatus, RefusedTopologyChange } from '@torc/server/status';
import { fetchNodeStatus } from '../ask-node.ts';
import { sendAdminCommandForJson } from '../membership-changes/ask-changes.ts';
import { utcTimeText } from '../membership-changes/change-text.ts';
import { MEMBER_ARGUMENT_HELP, resolveMemberName } from '../membership-changes/member-name.ts';
import { printMembershipChangeRefusal } from '../membership-changes/run-membership-change.ts';
import { createProgressLine } from '../convergence/progress.ts';
import { parseDuration } from '../flags/flag-values.ts';
import { addNodeConnectionOptions, type NodeConnectionFlags } from '../flags/node-flags.ts';
import { runAndPrintExpectedErrors } from '../keys/with-store.ts';
import { printJson } from '../print-json.ts';
import { countWithNounText } from '../table.ts';
import { addExamples } from '../command-help.ts';

const POLL_MS = 200;
const MINUTE_MS = 60_000;
const DAY_MS = 24 * 60 * MINUTE_MS;

interface QuiesceFlags extends NodeConnectionFlags {
  readonly for: number;
  readonly timeout: number;
  readonly end: boolean;
  readonly hostLabel?: string;
}

/** The member or host to quiesce. */
interface Target {
  readonly title: string;
  /** The arguments of `torc quiesce` that select it. */
  readonly args: string;
  readonly nodes: readonly string[];
}

type Progress = Omit<QuiesceStatus, 'node'>;

export function quiesceCommand(): Command {
  const command = new Command('quiesce')
    .summary('prepare a member or a host for a reboot')
    .description(
      'Transfer leadership away from a member, and wait until it can be stopped safely. The member keeps its data, and its replicas are not moved to spare nodes while it is quiesced.',
    )
    .argument('[node]', MEMBER_ARGUMENT_HELP, (text) => text.trim())
    .option('--host-label <name>', 'quiesce all members on this host, instead of one member', (text) => text.trim())
    .addOption(
      new Option(
        '--for <time>',
        'how long the member stays quiesced (leading no partitions); allow enough time to restart it',
      )
        .argParser(time)
        .default(10 * MINUTE_MS, '10m'),
    )
    .addOption(new Option('--timeout <time>', 'maximum time to wait').argParser(time).default(MINUTE_MS / 2, '30s'))
    .addOption(
      new Option('--end', 'end the quiesced state, so that the member can lead partitions again')
        .default(false)
        .conflicts(['for', 'timeout']),
    )
    .option('--json', 'print the output as JSON', false);
  addNodeConnectionOptions(command);
  addExamples(command, {
    examples: [
      ['torc quiesce n2 --for 15m', 'wait until n2 can be stopped safely'],
      ['torc quiesce --host-label n2', 'the same for all members on the host n2'],
      ['torc quiesce n2 --end', 'let n2 lead partitions again after its reboot'],
    ],
    notes: [
      'A quiesced member keeps serving its clients by forwarding their commands to other members. Client connections close when the member stops.',
    ],
  });
  return command.action((node: string | undefined, flags: QuiesceFlags) => {
    if ((node === undefined) === (flags.hostLabel === undefined))
      command.error('error: give either the name of a member, or --host-label for all members on a host');
    return runAndPrintExpectedErrors(async () => {
      const target = await (node === undefined ? hostTarget(flags) : memberTarget(flags, node));
      return 'refused' in target ? printMembershipChangeRefusal(target, flags.json) : quiesce(target, flags);
    });
  });
}

function time(text: string): number {
  const ms = parseDuration(text);
  if (ms > DAY_MS)
    throw new InvalidArgumentError('the maximum is one day; to stop a node for longer, remove it from the ring.');
  return ms;
}

async function memberTarget(flags: QuiesceFlags, typed: string): Promise<Target> {
  const node = await resolveMemberName(flags, typed);
  return { title: node, args: node, nodes: [node] };
}

async function hostTarget(flags: QuiesceFlags): Promise<Target | RefusedTopologyChange> {
  const { hostLabel } = flags;
  const { ring } = await fetchNodeStatus(flags);
  if (ring === undefined) return { refused: 'invalid', message: 'this is a standalone node, which cannot be quiesced' };
  const nodes = ring.members.filter(({ host }) => host === hostLabel).map(({ node }) => node);
  if (nodes.length > 0)
    return { title: `host ${hostLabel} (${nodes.join(', ')})`, args: `--host-label ${hostLabel}`, nodes };
  const labels = [...new Set(ring.members.map(({ host }) => host))].sort().join(', ');
  return { refused: 'unknown', message: `no member has the host label ${hostLabel}; the labels are ${labels}` };
}

async function quiesce(target: Target, flags: QuiesceFlags): Promise<number> {
  const untilMs = performance.now() + flags.timeout;
  const line = createProgressLine();
  let members = await askEach(flags, target, String(flags.end ? 0 : flags.for));
  // The first replies did not know that the later members will stop too.
  if (!('refused' in members) && members.length > 1) members = await askEach(flags, target);
  try {
    while (!flags.end && !('refused' in members) && !members.every(canStop) && performance.now() < untilMs) {
      const text = waitText(target, totalOf(members));
      line.show(() => text);
      await sleep(POLL_MS);
      members = await askEach(flags, target);
    }
  } finally {
    line.end();
  }
  if ('refused' in members) return printMembershipChangeRefusal(members, flags.json);
  const { hostLabel } = flags;
  const status = { ...(hostLabel === undefined ? members[0] : { hostLabel, members }), ...totalOf(members) };
  if (flags.json) printJson({ ...status, canStop: canStop(status) });
  else process.stdout.write(`${flags.end ? `${target.title} may lead again.` : endText(target, status)}\n`);
  return flags.end || canStop(status) ? 0 : 1;
}

/** Sends the requests one after another, because concurrent edits of the topology would conflict. */
async function askEach(
  flags: QuiesceFlags,
  { nodes }: Target,
  ...args: readonly string[]
): Promise<readonly QuiesceStatus[] | RefusedTopologyChange> {
  const members: QuiesceStatus[] = [];
  for (const node of nodes) {
    const status = await sendAdminCommandForJson<QuiesceStatus>(flags, 'TORC.QUIESCE', node, ...args);
    if ('refused' in status) return status;
    members.push(status);
  }
  return members;
}

function totalOf(members: readonly QuiesceStatus[]): Progress {
  const ends = members.flatMap(({ untilMs }) => untilMs ?? []);
  return {
    untilMs: ends.length === members.length ? Math.min(...ends) : null,
    leads: members.reduce((sum, { leads }) => sum + leads, 0),
    needed: members.reduce((sum, { needed }) => sum + needed, 0),
  };
}

function canStop({ untilMs, leads, needed }: Progress): boolean {
  return untilMs !== null && leads === 0 && needed === 0;
}

function waitText({ title }: Target, { leads, needed }: Progress): string {
  return `${title} leads ${countWithNounText(leads, 'partition')}, and is needed for a majority in ${countWithNounText(needed, 'partition')}`;
}

function endText(target: Target, status: Progress): string {
  const { untilMs, sharedHost } = status;
  if (untilMs === null)
    return `${target.title} is no longer quiesced, so it may lead partitions again. Before stopping it, repeat this command with a longer --for duration.`;
  if (!canStop(status))
    return `Do not stop it: ${waitText(target, status)}.\nSee torc status for members that are down, behind or quiesced. To cancel: torc quiesce ${target.args} --end`;
  const text = `${target.title} leads no partitions and can be stopped. It is quiesced until ${utcTimeText(untilMs)} UTC.`;
  if (sharedHost === undefined) return text;
  return `${text}\nIts host runs other members too. Before a reboot: torc quiesce --host-label ${sharedHost}`;
}
