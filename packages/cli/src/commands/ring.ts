/** `torc ring`: the placement of replicas, as a picture, a table, or JSON. */
import process from 'node:process';
import { Command } from 'commander';
import { AskError } from '@torc/server/net/ask-server';
import { mergePartitionLeaderReports } from '@torc/server/health/cluster-view';
import { fetchNodeStatus } from '../ask-node.ts';
import { runAndPrintExpectedErrors } from '../keys/with-store.ts';
import { printJson } from '../print-json.ts';
import { fetchClusterView } from '../ring-text/cluster-view.ts';
import { replicaBalanceOf, ringText } from '../ring-text/ring-text.ts';
import { addExamples } from '../command-help.ts';
import { addNodeConnectionOptions, type NodeConnectionFlags } from '../flags/node-flags.ts';

export function ringCommand(): Command {
  const command = new Command('ring')
    .summary('show the placement of replicas and leaders')
    .description(
      'Show how replicas and leaders are distributed. Draws the ring, and lists each node with its location, weight, replicas and balance.',
    );
  addNodeConnectionOptions(command);
  command.option(
    '--json',
    'print the output as JSON; each partition lists the numeric ids ("actor") of its nodes in preference order, and a negative id means that the replica is rebuilding',
    false,
  );
  addExamples(command, {
    examples: [
      ['torc ring', 'query the node on port 7379'],
      ["torc ring --json | jq '.ring.members[] | {node, seats}'", ''],
    ],
    notes: [
      'Keys are divided into partitions, and a replica is one copy of a partition. The JSON output calls replicas "seats". The first replica of a partition is its preferred leader.',
    ],
  });
  return command.action((flags: NodeConnectionFlags) => runAndPrintExpectedErrors(() => ring(flags)));
}

async function ring({ host, port, credentials, json }: NodeConnectionFlags): Promise<number> {
  const asked = await fetchNodeStatus({ host, port, credentials });
  const { ring: seen, places } = asked;
  if (seen === undefined) {
    throw new AskError(
      `${host}:${port} is a standalone node, not a member of a ring`,
      'use torc status to check this node, or torc dev to start a ring',
    );
  }
  // Query all members to learn every partition's leader. One member knows the leaders only of the partitions that it
  // replicates.
  const view = await fetchClusterView(asked, credentials);
  const found = view === undefined ? seen : mergePartitionLeaderReports(view);
  if (json) printJson({ ring: found, places, balance: Object.fromEntries(replicaBalanceOf(found)) });
  else process.stdout.write(ringText(found));
  return 0;
}
