/** `torc hints`: lists the writes that members are holding until a leader commits them. */
import process from 'node:process';
import { Command } from 'commander';
import { AskError } from '@torc/server/net/ask-server';
import { fetchNodeStatus } from '../ask-node.ts';
import { addNodeConnectionOptions, type NodeConnectionFlags } from '../flags/node-flags.ts';
import { runAndPrintExpectedErrors } from '../keys/with-store.ts';
import { printJson } from '../print-json.ts';
import { fetchClusterView } from '../ring-text/cluster-view.ts';
import { hintListOf, hintsText } from '../ring-text/hints-text.ts';
import { addExamples } from '../command-help.ts';

export function hintsCommand(): Command {
  const command = new Command('hints')
    .summary('list the writes waiting for a leader to commit them')
    .description(
      'List the hints in a ring. A hint is a write that a member holds until a leader commits it. The list shows their size and age, grouped by the member that holds them and the leader that they wait for. A write that several members hold is counted once for each.',
    );
  addNodeConnectionOptions(command);
  command.option('--json', 'print the output as JSON', false);
  addExamples(command, {
    examples: [
      ['torc hints', 'query the ring on port 7379'],
      ['torc hints --json | jq .hints', ''],
    ],
  });
  return command.action((flags: NodeConnectionFlags) => runAndPrintExpectedErrors(() => hints(flags)));
}

async function hints({ host, port, credentials, json }: NodeConnectionFlags): Promise<number> {
  const view = await fetchClusterView(await fetchNodeStatus({ host, port, credentials }), credentials);
  if (view === undefined)
    throw new AskError(
      `${host}:${port} is a standalone node, so it has no hints (writes held for the leader of a partition)`,
    );
  const list = hintListOf(view);
  if (json) printJson(list);
  else process.stdout.write(hintsText(list));
  return list.unknown.length === 0 ? 0 : 1;
}
