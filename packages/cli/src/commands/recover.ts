/**
 * `torc recover`: lists the partitions that lost a majority of their replicas, and can resume them with the remaining
 * data.
 */
import process from 'node:process';
import { type NodeStatus, UNSHARDED_PLACEMENT_CLASS } from '@torc/server/status';
import { Command } from 'commander';
import { SLOT_COUNT } from '@torc/base/position';
import { dataLossText, uncertainWritesText } from '@torc/server/health/availability';
import { restoreLossTexts } from '@torc/server/health/restore-findings';
import { AskError, replyText } from '@torc/server/net/ask-server';
import {
  acceptReportedLosses,
  recoverWithDataLoss,
  findPartitionsUnableToElectLeader,
  type RespCommandSender,
  type StuckPartition,
} from '@torc/server/recovery/recover';
import { sendCommandToNode, fetchNodeStatus } from '../ask-node.ts';
import { runAndPrintExpectedErrors } from '../keys/with-store.ts';
import { printJson } from '../print-json.ts';
import { fetchClusterView } from '../ring-text/cluster-view.ts';
import { addExamples } from '../command-help.ts';
import { addNodeConnectionOptions, type NodeConnectionFlags } from '../flags/node-flags.ts';

interface RecoverFlags extends NodeConnectionFlags {
  readonly acceptLoss: boolean;
}

interface RecoveryEntry extends Omit<StuckPartition, 'step' | 'at'> {
  /** The partition's first and last slot. */
  readonly slots: readonly [number, number];
}

export function recoverCommand(): Command {
  const command = new Command('recover')
    .summary('recover partitions that lost most of their replicas')
    .description(
      'List the partitions that cannot elect a leader because most of their replicas are lost, and the data that may be missing, as well as members that have lost the only replica of a partition. Nothing is changed without --accept-loss. All members must be running.',
    );
  addNodeConnectionOptions(command);
  command.option('--accept-loss', 'recover from the surviving replicas; this cannot be undone', false);
  command.option('--json', 'print the output as JSON', false);
  addExamples(command, {
    examples: [
      ['torc recover', 'list the partitions that need recovery'],
      ['torc recover --json | jq .partitions', ''],
      ['torc recover --accept-loss', 'recover the partitions, accepting that some writes are lost'],
    ],
  });
  return command.action((flags: RecoverFlags) => runAndPrintExpectedErrors(() => recover(flags)));
}

async function recover({ host, port, credentials, json, acceptLoss: isAccepted }: RecoverFlags): Promise<number> {
  const status = await fetchNodeStatus({ host, port, credentials });
  if (status.ring === undefined)
    throw new AskError(
      `${host}:${port} is a standalone node, not a member of a ring`,
      'use torc fsck to check its data directory',
    );
  const width = SLOT_COUNT / status.ring.partitions;
  const askMember: RespCommandSender = async (at, words, waitMs) =>
    replyText(await sendCommandToNode({ ...at, credentials }, words, waitMs));
  const found = await findPartitionsUnableToElectLeader(status, askMember);
  const partitions = found.map(({ placementClass, partition, left, lost }): RecoveryEntry => {
    const [first, count] = placementClass === UNSHARDED_PLACEMENT_CLASS ? [0, SLOT_COUNT] : [partition * width, width];
    return { placementClass, partition, slots: [first, first + count - 1], left, lost };
  });
  const { losses, lostOnlyReplicas, reporters, warnings } = await findReportedLosses(status, credentials);
  if (!json) process.stdout.write([...losses, ...warnings].map((text) => `${text}.\n`).join(''));
  if (!json && (losses.length === 0 || found.length > 0)) process.stdout.write(lossText(partitions));
  if (isAccepted) for (const node of reporters) await acceptReportedLosses(status, node, askMember);
  const stuck = (isAccepted ? await recoverWithDataLoss(status, found, askMember) : found).length;
  if (json) printJson({ partitions, recovered: found.length - stuck, stuck, lostOnlyReplicas, losses });
  else if (found.length > 0 || (losses.length > 0 && !isAccepted))
    process.stdout.write(`${verdict(isAccepted, stuck)}\n`);
  else if (losses.length > 0) process.stdout.write('The loss is accepted, and torc status no longer reports it.\n');
  return stuck === 0 && (isAccepted || losses.length === 0) ? 0 : 1;
}

/** Returns the losses that `torc status` reports until they are accepted, and the members that have recorded them. */
async function findReportedLosses(
  status: NodeStatus,
  credentials: RecoverFlags['credentials'],
): Promise<Record<'losses' | 'lostOnlyReplicas' | 'reporters' | 'warnings', string[]>> {
  const view = await fetchClusterView(status, credentials);
  const losses = view === undefined ? [] : restoreLossTexts(view);
  const lostOnlyReplicas: string[] = [];
  const reporters: string[] = [];
  const warnings: string[] = [];
  for (const [node, answer] of view?.answers ?? []) {
    if (answer instanceof AskError) throw answer;
    const text = dataLossText(node, answer);
    const warning = uncertainWritesText(node, answer);
    if (warning !== undefined) warnings.push(warning);
    if ((text ?? warning) !== undefined || answer.ring?.restored !== undefined) reporters.push(node);
    if (text === undefined) continue;
    losses.push(text);
    lostOnlyReplicas.push(node);
  }
  return { losses, lostOnlyReplicas, reporters, warnings };
}

function verdict(isAccepted: boolean, stuck: number): string {
  if (!isAccepted) return 'Nothing was changed. To continue with the remaining data: torc recover --accept-loss';
  if (stuck > 0) return `Partitions that still cannot elect a leader: ${stuck}. See torc status, and try again.`;
  return 'Recovery has started. New leaders will be elected and rebuild the other replicas; use torc status to see the progress.';
}

/** Prints one paragraph for each group of partitions with the same lost and surviving replicas. */
function lossText(partitions: readonly RecoveryEntry[]): string {
  if (partitions.length === 0) return 'Nothing to recover: every partition has enough replicas to elect a leader.\n';
  const alike = new Map<string, { readonly ranges: [number, number][]; readonly databases: number[] }>();
  for (const { placementClass, partition, left, lost, slots } of partitions) {
    const risk =
      left.length === 0
        ? 'No intact replica is left. Any key may be missing or stale, and deleted keys may reappear.'
        : `Intact on ${left.join(', ')}. Acknowledged writes and deletes that reached only the lost replicas are missing.`;
    const text = `  Lost on ${lost.join(', ')}. ${risk}\n`;
    const { ranges = [], databases = [] } = alike.get(text) ?? {};
    const last = ranges.at(-1);
    if (placementClass === UNSHARDED_PLACEMENT_CLASS) databases.push(partition);
    else if (last?.[1] === slots[0] - 1) last[1] = slots[1];
    else ranges.push([...slots]);
    alike.set(text, { ranges, databases });
  }
  const parts = [...alike].flatMap(([text, { ranges, databases }]) => [
    ranges.length === 0 ? '' : `Slots ${ranges.map((range) => range.join('-')).join(', ')}\n`,
    databases.length === 0 ? '' : `Databases ${databases.join(', ')}, if they are unsharded\n`,
    text,
  ]);
  return `Partitions that cannot elect a leader: ${partitions.length}\n${parts.join('')}A command across slots may lose its part in these partitions, and keep the rest.\n`;
}
