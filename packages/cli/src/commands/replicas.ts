/** `torc replicas`: shows the replication factor, or changes it while the ring serves. */
import process from 'node:process';
import { Command } from 'commander';
import { parseReplicasChange } from '@torc/server/settings/replicas';
import type { ReplicationStatus } from '@torc/server/status';
import { rethrowAsArgumentError } from '../flags/flag-values.ts';
import { restrictFlags } from '../flags/mode-flags.ts';
import { addExamples } from '../command-help.ts';
import { runAndPrintExpectedErrors } from '../keys/with-store.ts';
import { sendAdminCommandForJson } from '../membership-changes/ask-changes.ts';
import { replicationStatusText } from '../membership-changes/replication-text.ts';
import {
  type MembershipChangeFlags,
  printMembershipChangeRefusal,
  runMembershipChange,
} from '../membership-changes/run-membership-change.ts';
import { printJson } from '../print-json.ts';
import { addMembershipChangeOptions } from './change.ts';

export function replicasCommand(): Command {
  const command = new Command('replicas')
    .summary('show or change the replication factor')
    .description(
      'Show how many replicas each key has, and which failures the ring survives. With a factor, add or drop replicas of all databases while the ring serves.',
    )
    .argument('[factor]', 'a number from 1 to 15, or one for each data centre, such as east=3,west=2', (text) => {
      rethrowAsArgumentError(() => parseReplicasChange(text));
      return text.replaceAll(/\s/g, '');
    });
  addMembershipChangeOptions(command);
  addExamples(command, {
    examples: [
      ['torc replicas', 'show the factor'],
      ['torc replicas 2 --dry-run', 'show the plan only'],
    ],
    notes: [
      'Each replica needs its own host, so add the nodes first. A data centre that the factor omits keeps its count, and west=0 drops the replicas of west.',
    ],
  });
  return command.action((factor: string | undefined, flags: MembershipChangeFlags) => {
    restrictFlags(
      command,
      ['--yes', '--dry-run', '--no-wait'],
      factor !== undefined,
      'a change, such as torc replicas 3',
    );
    return runAndPrintExpectedErrors(() => run(factor, flags));
  });
}

async function run(factor: string | undefined, flags: MembershipChangeFlags): Promise<number> {
  if (factor !== undefined) return runMembershipChange(['REPLICAS', factor], flags);
  const status = await sendAdminCommandForJson<ReplicationStatus>(flags, 'TORC.REPLICAS');
  if ('refused' in status) return printMembershipChangeRefusal(status, flags.json);
  if (flags.json) printJson(status);
  else process.stdout.write(replicationStatusText(status));
  return 0;
}
