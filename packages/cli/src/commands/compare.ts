/** `torc verify` and `torc repair`: compare the replicas of every partition using Merkle trees. */
import process from 'node:process';
import { Command } from 'commander';
import { AskError } from '@torc/server/net/ask-server';
import type { ClusterView } from '@torc/server/health/cluster-view';
import { sendCommandToNode, fetchNodeStatus } from '../ask-node.ts';
import { compareReplicas } from '../convergence/compare-replicas.ts';
import { replicaComparisonJson, replicaComparisonText } from '../convergence/comparison-text.ts';
import { partitionProgressText, createProgressLine } from '../convergence/progress.ts';
import { addNodeConnectionOptions, type NodeConnectionFlags } from '../flags/node-flags.ts';
import { runAndPrintExpectedErrors } from '../keys/with-store.ts';
import { printJson } from '../print-json.ts';
import { fetchClusterView } from '../ring-text/cluster-view.ts';
import { countWithNounText } from '../table.ts';
import { addExamples } from '../command-help.ts';

export function verifyCommand(): Command {
  const command = new Command('verify')
    .summary('compare all replicas of all keys')
    .description(
      'Read all replicas of all keys, and report any differences. This changes nothing, and is accurate even under load.',
    );
  addNodeConnectionOptions(command);
  command.option('--json', 'print the output as JSON', false);
  addExamples(command, {
    examples: [
      ['torc verify', 'list the keys that differ'],
      ['torc verify --json | jq .partitions', ''],
    ],
  });
  return command.action((flags: NodeConnectionFlags) =>
    runAndPrintExpectedErrors(async () => compare(flags, await ringOf(flags), 'verify')),
  );
}

export function repairCommand(): Command {
  const command = new Command('repair')
    .summary('compare all replicas now, and repair differences')
    .description(
      'Compare and repair all replicas now. Leaders also do this automatically once a day. A follower that differs receives the records that a majority of replicas agree on; if no majority agrees, the records of the replicas are merged.',
    );
  addNodeConnectionOptions(command);
  command.option('--wait', 'show progress and wait until all replicas are identical', false);
  command.option('--json', 'print the output as JSON', false);
  addExamples(command, {
    examples: [
      ['torc repair --wait', 'repair the replicas, and list the repairs when done'],
      ['torc repair', 'repair in the background'],
    ],
  });
  return command.action((flags: NodeConnectionFlags & { readonly wait: boolean }) =>
    runAndPrintExpectedErrors(async () => {
      const view = await ringOf(flags);
      return flags.wait ? compare(flags, view, 'repair') : beginRepair(flags, view);
    }),
  );
}

async function ringOf(flags: NodeConnectionFlags): Promise<ClusterView> {
  const view = await fetchClusterView(await fetchNodeStatus(flags), flags.credentials);
  if (view !== undefined) return view;
  throw new AskError(
    'this is a standalone node, so there are no replicas to compare',
    'use torc fsck to check its data directory',
  );
}

async function compare(flags: NodeConnectionFlags, view: ClusterView, aim: 'verify' | 'repair'): Promise<number> {
  const line = createProgressLine();
  const onProgress = (settled: number, all: number): void => line.show(() => partitionProgressText(settled, all));
  const results = await compareReplicas(flags, view, aim, onProgress).finally(() => line.end());
  if (flags.json) printJson(replicaComparisonJson(results));
  else process.stdout.write(replicaComparisonText(results));
  return results.every(({ verdict }) => verdict === 'equal') ? 0 : 1;
}

async function beginRepair(
  { credentials, json }: NodeConnectionFlags,
  { answers, places }: ClusterView,
): Promise<number> {
  const skipped: string[] = [];
  let partitions = 0;
  for (const [node, answer] of answers) {
    const place = answer instanceof AskError ? undefined : places[node];
    const reply =
      place && (await sendCommandToNode({ host: place.host, port: place.respPort, credentials }, ['TORC.REPAIR']));
    if (typeof reply === 'number') partitions += reply;
    else skipped.push(node);
  }
  const left =
    skipped.length > 0
      ? ` ${skipped.join(', ')} did not participate in the repair: run "torc status" to check the members.`
      : '';
  if (json) printJson({ partitions, skipped });
  else
    process.stdout.write(
      `The repair of ${countWithNounText(partitions, 'partition')} has started; any differences are logged by the leaders.${left}\n`,
    );
  return skipped.length === 0 ? 0 : 1;
}
