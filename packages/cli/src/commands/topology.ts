/** `torc topology`: lists recent topology changes, or replaces the voters of a ring that has lost most of them. */
import process from 'node:process';
import { Argument, Command } from 'commander';
import type { TopologyHistory, VoterRecoveryReport } from '@torc/server/status';
import { askForJson, type NodeEndpoint } from '../ask-node.ts';
import { addNodeConnectionOptions, type NodeConnectionFlags } from '../flags/node-flags.ts';
import { runAndPrintExpectedErrors } from '../keys/with-store.ts';
import { printJson } from '../print-json.ts';
import { renderTable } from '../table.ts';
import { restrictFlags } from '../flags/mode-flags.ts';
import { addExamples } from '../command-help.ts';

/** Request timeout. It exceeds the node's own timeout for replacing the voters. */
const WAIT_MS = 20_000;

interface TopologyFlags extends NodeConnectionFlags {
  readonly acceptLoss: boolean;
}

export function topologyCommand(): Command {
  const command = new Command('topology')
    .summary('list topology changes, or replace lost voters')
    .description(
      'Show or recover the topology, which records the members and replicas of the ring. "history" lists its recent changes. "recover" appoints new voters (the members that agree on topology changes) after most of them are permanently lost. Nothing is changed without --accept-loss.',
    )
    .addArgument(new Argument('<action>').choices(['history', 'recover']));
  addNodeConnectionOptions(command);
  command.option(
    '--accept-loss',
    'allow torc topology recover to replace the unreachable voters; this cannot be undone',
    false,
  );
  command.option('--json', 'print the output as JSON', false);
  addExamples(command, {
    examples: [
      ['torc topology history', 'the last 64 changes'],
      ['torc topology history --json | jq .voters', ''],
      ['torc topology recover', 'report only'],
    ],
    notes: [
      'Before running "torc topology recover --accept-loss", make sure that the unreachable members are really stopped. If they are only cut off by the network, they will keep running with a different topology from the rest of the ring.',
    ],
  });
  return command.action((action: 'history' | 'recover', flags: TopologyFlags) => {
    restrictFlags(command, ['--accept-loss'], action === 'recover', 'torc topology recover');
    const endpoint = { host: flags.host, port: flags.port, credentials: flags.credentials };
    return runAndPrintExpectedErrors(() =>
      action === 'history' ? history(endpoint, flags) : recover(endpoint, flags),
    );
  });
}

async function history(endpoint: NodeEndpoint, flags: TopologyFlags): Promise<number> {
  const told = await askForJson<TopologyHistory>(endpoint, ['TORC.TOPOLOGY'], WAIT_MS);
  if (flags.json) printJson(told);
  else process.stdout.write(historyText(told));
  return 0;
}

async function recover(endpoint: NodeEndpoint, flags: TopologyFlags): Promise<number> {
  const report = await askForJson<VoterRecoveryReport>(endpoint, ['TORC.VOTERS'], WAIT_MS);
  if (!flags.json) process.stdout.write(votersText(report));
  const isTried = flags.acceptLoss && report.verdict === 'possible';
  // Send the node the list of unreachable members that was shown to the user. The node appoints new voters only if that
  // list is still accurate, so `--accept-loss` covers only the members that the user saw.
  const recovered = isTried && (await askForJson(endpoint, ['TORC.VOTERS', report.silent.join()], WAIT_MS)) === 1;
  if (flags.json) printJson({ ...report, recovered });
  else process.stdout.write(outcomeText(report, flags.acceptLoss, recovered));
  return recovered || (report.verdict === 'needless' && !flags.acceptLoss) ? 0 : 1;
}

function outcomeText({ verdict }: VoterRecoveryReport, isAccepted: boolean, recovered: boolean): string {
  if (recovered) return 'The new voters have taken over.\n';
  if (verdict !== 'possible') return isAccepted ? 'Refused: nothing was changed.\n' : '';
  if (isAccepted)
    return 'The recovery did not finish, or the set of reachable members has changed. Run the command again.\n';
  return 'Nothing was changed. If the unreachable members are permanently lost: torc topology recover --accept-loss\n';
}

function historyText({ epoch, voters, isAgreed, changes }: TopologyHistory): string {
  if (!isAgreed) {
    return `Epoch ${epoch}. ${voters[0]} makes all topology changes, and keeps no history of those changes. Members will vote on topology changes once every member runs this release.\n`;
  }
  const rows = changes.map((past) => ({
    EPOCH: past.epoch,
    'TIME (UTC)': new Date(past.timeMs).toISOString().slice(0, 19).replace('T', ' '),
    BY: past.by,
    CHANGE: past.change,
  }));
  return `Epoch ${epoch}. Voters: ${voters.join(', ')}.\n${rows.length === 0 ? '' : renderTable(rows)}`;
}

function votersText(report: VoterRecoveryReport): string {
  const lists = [
    ['Voters', report.voters],
    ['Unreachable', report.silent],
    ['Lost their disks', report.doubtful],
  ] as const;
  const lines = lists.flatMap(([title, names]) => (names.length === 0 ? [] : [`${title}: ${names.join(', ')}`]));
  return `${[...lines, verdictOf(report)].join('\n')}\n`;
}

function verdictOf({ verdict, silent, newVoters }: VoterRecoveryReport): string {
  switch (verdict) {
    case 'needless':
      return 'Nothing to recover: enough voters are reachable to change the topology.';
    case 'impossible':
      return 'Cannot recover: every reachable member may have lost data. Start all members; give an empty data directory to any member that lost its disk.';
    case 'possible':
      return `The topology cannot change without more voters. If you can, start ${silent.join(', ')} instead of recovering; give an empty data directory to any member that lost its disk.\nA recovery would transfer the votes to ${newVoters.join(', ')}. Topology changes that only the unreachable members have would be lost.`;
  }
}
