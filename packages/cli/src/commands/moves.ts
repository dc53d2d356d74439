/** `torc moves`: lists membership changes, shows the log of one, or pauses, resumes or cancels it. */
import process from 'node:process';
import { Command } from 'commander';
import type { MembershipChangeStatus } from '@torc/server/status';
import { sendAdminCommandForJson, MembershipChangePoller } from '../membership-changes/ask-changes.ts';
import {
  changesTable,
  changeResultText,
  isChangeInProgress,
  changeLogText,
  changeStateText,
} from '../membership-changes/change-text.ts';
import { waitForChanges } from '../membership-changes/wait-for-changes.ts';
import { printMembershipChangeRefusal } from '../membership-changes/run-membership-change.ts';
import { addNodeConnectionOptions, type NodeConnectionFlags } from '../flags/node-flags.ts';
import { runAndPrintExpectedErrors } from '../keys/with-store.ts';
import { printJson } from '../print-json.ts';
import { addExamples } from '../command-help.ts';

interface MovesFlags extends NodeConnectionFlags {
  readonly wait: boolean;
}

const WORDS = /^(?:(?:(pause|resume|cancel) )?(\d{1,15}))?$/i;

export function replicaMovesCommand(): Command {
  const command = new Command('moves')
    .summary('list, pause or cancel membership changes')
    .description(
      'List current and recent membership changes. With an id, show the log of that change, or pause, resume or cancel it. Cancelling a change moves its replicas back.',
    )
    .usage('[options] [[pause|resume|cancel] id]')
    .argument('[words...]')
    .option('--wait', 'wait until the listed changes have finished', false)
    .option('--json', 'print the output as JSON', false);
  addNodeConnectionOptions(command);
  addExamples(command, {
    examples: [
      ['torc moves', ''],
      ['torc moves --wait', 'wait for all changes to finish'],
      ['torc moves 1', 'show the log of change 1'],
      ["torc moves --json | jq '.changes[].state'", ''],
    ],
  });
  return command.action((words: readonly string[], flags: MovesFlags) => {
    const [isRead, action, id] = WORDS.exec(words.join(' ')) ?? [];
    if (isRead === undefined)
      command.error('error: expected the id of a change, optionally after pause, resume or cancel');
    return runAndPrintExpectedErrors(() =>
      action === undefined ? show(id, flags) : steer(action, id as string, flags),
    );
  });
}

async function show(id: string | undefined, flags: MovesFlags): Promise<number> {
  const list = new MembershipChangePoller(flags);
  const listed = (await list.read()).filter((change) => id === undefined || change.id === Number(id));
  if (id !== undefined && listed.length === 0) {
    return printMembershipChangeRefusal(
      {
        refused: 'unknown',
        message: `there is no change ${id}: run "torc moves" to list the membership changes and their ids`,
      },
      flags.json,
    );
  }
  const changes = await awaited(list, listed, flags);
  if (flags.json) printJson({ changes });
  else process.stdout.write(id === undefined ? changesTable(changes) : changes.map(changeLogText).join(''));
  return 0;
}

async function steer(action: string, id: string, flags: MovesFlags): Promise<number> {
  const steered = await sendAdminCommandForJson<MembershipChangeStatus>(flags, 'TORC.CHANGE', action, id);
  if ('refused' in steered) return printMembershipChangeRefusal(steered, flags.json);
  const [change = steered] = await awaited(new MembershipChangePoller(flags), [steered], flags);
  if (flags.json) printJson({ changes: [change] });
  else process.stdout.write(`${isChangeInProgress(change) ? changeStateText(change) : changeResultText(change)}\n`);
  return 0;
}

async function awaited(
  list: MembershipChangePoller,
  changes: readonly MembershipChangeStatus[],
  { wait }: MovesFlags,
): Promise<readonly MembershipChangeStatus[]> {
  if (!wait) return changes;
  await list.discoverMembers();
  return waitForChanges(list, changes);
}
