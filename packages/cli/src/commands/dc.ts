/** `torc dc`: lists the data centres, takes one out of service, and brings it back. */
import process from 'node:process';
import { Argument, Command } from 'commander';
import type {
  DcEvacuateFenceOrFailbackAction,
  DatacenterChangePlan,
  DcStatus,
  ChangePlanWithDuration,
} from '@torc/server/status';
import { sendAdminCommandForJson } from '../membership-changes/ask-changes.ts';
import {
  type MembershipChangeFlags,
  printMembershipChangeRefusal,
  runMembershipChange,
} from '../membership-changes/run-membership-change.ts';
import { runAndPrintExpectedErrors } from '../keys/with-store.ts';
import { printJson } from '../print-json.ts';
import { countWithNounText, renderTable } from '../table.ts';
import { restrictFlags } from '../flags/mode-flags.ts';
import { addExamples } from '../command-help.ts';
import { colourText } from '../terminal.ts';
import { addMembershipChangeOptions } from './change.ts';

interface DcFlags extends MembershipChangeFlags {
  readonly acceptLoss: boolean;
}

export function dcCommand(): Command {
  const command = new Command('dc')
    .summary('take a data centre out of service, or bring it back')
    .description(
      'Manage data centres. "list" shows them. "evacuate" moves leaders and replicas out of a running data centre. "fence" excludes a lost data centre from quorums. "failback" returns a data centre to service. Each change shows its plan first.',
    )
    .addArgument(new Argument('[action]').choices(['list', 'evacuate', 'fence', 'failback']).default('list'))
    .argument('[dc]', 'name of the data centre, as shown by torc dc', (text) => text.trim())
    .option(
      '--accept-loss',
      'fence the data centre even if acknowledged writes may be lost; this cannot be undone',
      false,
    );
  addMembershipChangeOptions(command);
  addExamples(command, {
    examples: [
      ['torc dc', 'list the data centres'],
      ['torc dc evacuate east --dry-run', 'show the plan only'],
      ['torc dc fence east --yes', 'exclude data centre east from quorums, unless writes could be lost'],
    ],
    notes: [
      'Before running "torc dc fence --accept-loss", make sure that the nodes of the data centre are stopped, not just unreachable.',
    ],
  });
  return command.action((action: DcEvacuateFenceOrFailbackAction | 'list', dc: string | undefined, flags: DcFlags) => {
    restrictFlags(command, ['--accept-loss'], action === 'fence', 'torc dc fence');
    restrictFlags(
      command,
      ['--yes', '--dry-run', '--no-wait'],
      action !== 'list',
      'torc dc evacuate, fence and failback',
    );
    if (action === 'list' && dc !== undefined) command.error('error: torc dc list takes no name');
    if (action === 'list') return runAndPrintExpectedErrors(() => list(flags));
    if (dc === undefined) return command.error(`error: missing data centre name: use torc dc ${action} NAME`);
    const order = [action, dc, ...(flags.acceptLoss ? ['ACCEPTLOSS'] : [])];
    return runAndPrintExpectedErrors(() =>
      runMembershipChange(order, flags, { command: 'TORC.DC', moreText: dcPlanText }),
    );
  });
}

async function list(flags: DcFlags): Promise<number> {
  const dcs = await sendAdminCommandForJson<readonly DcStatus[]>(flags, 'TORC.DC', 'LIST');
  if ('refused' in dcs) return printMembershipChangeRefusal(dcs, flags.json);
  const rows = dcs.map(({ dc, state, members, down, voters, replicas }) => ({
    DC: dc,
    STATE: state,
    MEMBERS: members.length,
    DOWN: down.length,
    VOTERS: voters,
    REPLICAS: replicas,
  }));
  if (flags.json) printJson({ dcs });
  else process.stdout.write(renderTable(rows));
  return 0;
}

function dcPlanText({
  copies,
  fenced,
  atRisk,
  stranded,
  replacesVoters,
}: DatacenterChangePlan & ChangePlanWithDuration): string {
  const lost = `${colourText('red', 'loss:')} ${countWithNounText(atRisk, 'partition')} may lose acknowledged writes, and their parts of commands across slots; add --accept-loss to proceed.`;
  const lines = [
    ...copies.flatMap(({ placementClass, before, after }) =>
      before === after
        ? []
        : [`Copies of each key${placementClass === 'default' ? '' : ` (${placementClass})`}: ${before} -> ${after}.`],
    ),
    ...(replacesVoters
      ? ['Most members that vote on topology changes are unreachable: reachable members will replace them as voters.']
      : []),
    ...(fenced > 0
      ? [`The data centre is immediately excluded from the quorums of ${countWithNounText(fenced, 'partition')}.`]
      : []),
    ...(atRisk > 0
      ? [lost]
      : fenced > 0
        ? ['Every acknowledged write is on at least one reachable replica, so no write is lost.']
        : []),
    ...(stranded > 0
      ? [`${colourText('yellow', 'note:')} no replica of ${countWithNounText(stranded, 'partition')} is reachable.`]
      : []),
  ];
  return lines.map((line) => `${line}\n`).join('');
}
