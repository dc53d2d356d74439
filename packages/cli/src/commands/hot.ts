/** `torc hot`: lists the nodes, partitions and keys that currently receive the most commands. */
import process from 'node:process';
import type { HotSpotReport } from '@torc/server/status';
import { Command } from 'commander';
import { formatHostPort } from '@torc/client/connection/redis-url';
import { AskError } from '@torc/server/net/ask-server';
import { type ClusterView, mergePartitionLeaderReports } from '@torc/server/health/cluster-view';
import { type NodeEndpoint, fetchNodeStatus, askForJson } from '../ask-node.ts';
import { integerParser } from '../flags/flag-values.ts';
import { addNodeConnectionOptions, type NodeConnectionFlags } from '../flags/node-flags.ts';
import { accessStatsText, type PartitionLeaders, aggregateAccessStats } from '../hot-keys/access-stats.ts';
import { runAndPrintExpectedErrors } from '../keys/with-store.ts';
import { printJson } from '../print-json.ts';
import { fetchClusterView } from '../ring-text/cluster-view.ts';
import { addExamples } from '../command-help.ts';

const MAX_ROWS = 256;

interface HotFlags extends NodeConnectionFlags {
  readonly count: number;
}

export function hotSpotsCommand(): Command {
  const command = new Command('hot')
    .summary('list the hottest partitions and keys')
    .description(
      'List the nodes, partitions and keys that received the most commands in the last five to ten seconds. The rates are estimates based on continuous sampling.',
    )
    .option('--count <number>', 'number of partitions and keys to list', integerParser(1, MAX_ROWS), 10);
  addNodeConnectionOptions(command);
  command.option('--json', 'print the output as JSON', false);
  addExamples(command, {
    examples: [
      ['torc hot', 'query the node or ring on port 7379'],
      ['torc hot --count 3 --json | jq .keys', ''],
    ],
    notes: [
      'Requires permission to run TORC.HOT, which is in the ACL category @admin. Only keys that the user may read are shown.',
    ],
  });
  return command.action((flags: HotFlags) => runAndPrintExpectedErrors(() => hot(flags)));
}

async function hot({ host, port, credentials, count, json }: HotFlags): Promise<number> {
  const view = await fetchClusterView(await fetchNodeStatus({ host, port, credentials }), credentials);
  const own = await askHeat({ host, port, credentials });
  const members = view?.ring.members.map(async ({ node }): Promise<[string, HotSpotReport | string]> => {
    const place = view.places[node];
    if (node === view.ring.node) return [node, own];
    if (place === undefined) return [node, 'the address of that member is not known'];
    try {
      return [node, await askHeat({ host: place.host, port: place.respPort, credentials })];
    } catch (error) {
      if (!(error instanceof AskError)) throw error;
      return [node, error.message];
    }
  });
  const reports = new Map(members === undefined ? [[formatHostPort(host, port), own]] : await Promise.all(members));
  const heat = aggregateAccessStats(reports, view === undefined ? [] : classesOf(view), count);
  if (json) printJson(heat);
  else process.stdout.write(accessStatsText(heat));
  return Object.keys(heat.unknown).length === 0 ? 0 : 1;
}

function askHeat(endpoint: NodeEndpoint): Promise<HotSpotReport> {
  return askForJson(endpoint, ['TORC.HOT']);
}

function classesOf(view: ClusterView): PartitionLeaders[] {
  const { classes, members } = mergePartitionLeaderReports(view);
  const names = new Map(members.map(({ actor, node }) => [actor, node]));
  return classes.map(({ name, leaders }) => ({ name, leaders: leaders.map((actor) => names.get(actor)) }));
}
