/** `torc quiesce`: transfers leadership away from a member so that it can be rebooted. The member keeps its data. */
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { Command, InvalidArgumentError, Option } from 'commander';
import type { QuiesceStatus } from '@torc/server/status';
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
}

export function quiesceCommand(): Command {
  const command = new Command('quiesce')
    .summary('prepare a member for a reboot')
    .description(
      'Transfer leadership away from a member, and wait until it can be stopped safely. The member keeps its data, and its replicas are not moved to spare nodes while it is quiesced.',
    )
    .argument('<node>', MEMBER_ARGUMENT_HELP, (text) => text.trim())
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
      ['torc quiesce n2 --end', 'let n2 lead partitions again after its reboot'],
    ],
    notes: [
      'A quiesced member keeps serving its clients by forwarding their commands to other members. Client connections close when the member stops.',
    ],
  });
  return command.action((node: string, flags: QuiesceFlags) => runAndPrintExpectedErrors(() => quiesce(node, flags)));
}

function time(text: string): number {
  const ms = parseDuration(text);
  if (ms > DAY_MS)
    throw new InvalidArgumentError('the maximum is one day; to stop a node for longer, remove it from the ring.');
  return ms;
}

async function quiesce(typed: string, flags: QuiesceFlags): Promise<number> {
  const node = await resolveMemberName(flags, typed);
  const untilMs = performance.now() + flags.timeout;
  const line = createProgressLine();
  let status = await sendAdminCommandForJson<QuiesceStatus>(
    flags,
    'TORC.QUIESCE',
    node,
    String(flags.end ? 0 : flags.for),
  );
  try {
    while (!flags.end && !('refused' in status) && !canStop(status) && performance.now() < untilMs) {
      const text = waitText(status);
      line.show(() => text);
      await sleep(POLL_MS);
      status = await sendAdminCommandForJson<QuiesceStatus>(flags, 'TORC.QUIESCE', node);
    }
  } finally {
    line.end();
  }
  if ('refused' in status) return printMembershipChangeRefusal(status, flags.json);
  if (flags.json) printJson({ ...status, canStop: canStop(status) });
  else process.stdout.write(`${flags.end ? `${node} may lead again.` : endText(status)}\n`);
  return flags.end || canStop(status) ? 0 : 1;
}

function canStop({ untilMs, leads, needed }: QuiesceStatus): boolean {
  return untilMs !== null && leads === 0 && needed === 0;
}

function waitText({ node, leads, needed }: QuiesceStatus): string {
  return `${node} leads ${countWithNounText(leads, 'partition')}, and is needed for a majority in ${countWithNounText(needed, 'partition')}`;
}

function endText(status: QuiesceStatus): string {
  const { node, untilMs } = status;
  if (untilMs === null)
    return `${node} is no longer quiesced, so it may lead partitions again. Before stopping it, repeat this command with a longer --for duration.`;
  if (canStop(status))
    return `${node} leads no partitions and can be stopped. It is quiesced until ${utcTimeText(untilMs)} UTC.`;
  return `Do not stop it: ${waitText(status)}.\nSee torc status for members that are down, behind or quiesced. To cancel: torc quiesce ${node} --end`;
}
