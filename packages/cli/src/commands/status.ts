/** `torc status`: shows the health of a standalone node, or of every member of a ring. */
import process from 'node:process';
import { Command } from 'commander';
import type { NodeStatusWithClockOffset, ReportedRingStatus } from '@torc/server/health/cluster-view';
import { AskError } from '@torc/server/net/ask-server';
import { ringProblems, ringWarnings, standaloneProblems, standaloneWarnings } from '@torc/server/health/problems';
import { crossSlotSummaryOf } from '@torc/server/health/cross-slot-summary';
import { failureDomainWarnings } from '@torc/server/health/failure-domains';
import { singleMachineNotes } from '@torc/server/health/shared-machines';
import { waitingSummaryOf } from '@torc/server/health/waiting-summary';
import { unshardedDatabaseWarnings } from '@torc/server/health/database-text';
import { replicationBacklogOf } from '@torc/server/health/replication-backlog';
import { fetchNodeStatus } from '../ask-node.ts';
import { runAndPrintExpectedErrors } from '../keys/with-store.ts';
import { printJson } from '../print-json.ts';
import { fetchClusterView } from '../ring-text/cluster-view.ts';
import { standaloneStatusText, statusText } from '../ring-text/status-text.ts';
import { addExamples } from '../command-help.ts';
import { addNodeConnectionOptions, type NodeConnectionFlags } from '../flags/node-flags.ts';

const WELL = 0;
const NOT_WELL = 1;

export function statusCommand(): Command {
  const command = new Command('status')
    .summary('show the health of the nodes')
    .description('Show the state, replicas, keys, disk and memory use of each node, and list any problems.');
  addNodeConnectionOptions(command);
  command.option('--json', 'print the output as JSON', false);
  addExamples(command, {
    examples: [
      ['torc status', 'check the node or ring on port 7379'],
      ['torc status --json | jq .problems', ''],
      ['until torc status; do sleep 1; done', 'wait until the ring is healthy'],
    ],
  });
  return command.action((flags: NodeConnectionFlags) => runAndPrintExpectedErrors(() => status(flags)));
}

async function status({ host, port, credentials, json }: NodeConnectionFlags): Promise<number> {
  const asked = await fetchNodeStatus({ host, port, credentials });
  const view = await fetchClusterView(asked, credentials);
  const problems = view === undefined ? standaloneProblems(asked) : ringProblems(view);
  if (json) {
    const { ring, places, changes = [] } = asked;
    const nodes = view === undefined ? undefined : [...view.answers].map(([node, answer]) => nodeJson(node, answer));
    printJson(
      view === undefined
        ? { ...asked, warnings: standaloneWarnings(asked), problems }
        : {
            ring,
            places,
            nodes,
            changes,
            pending: replicationBacklogOf(view),
            crossSlot: crossSlotSummaryOf(view),
            waiting: waitingSummaryOf(view.answers.values()),
            limits: unshardedDatabaseWarnings(view),
            warnings: [...ringWarnings(view), ...failureDomainWarnings(view.ring), ...singleMachineNotes(view)],
            problems,
          },
    );
  } else process.stdout.write(view === undefined ? standaloneStatusText(asked) : statusText(view));
  return problems.length === 0 ? WELL : NOT_WELL;
}

type OptionalRingFields = Partial<Pick<ReportedRingStatus, 'standing' | 'epoch' | 'exchanges' | 'crossSlot'>>;

interface NodeJson extends Partial<Omit<NodeStatusWithClockOffset, 'ring' | 'places' | 'changes'>>, OptionalRingFields {
  readonly node: string;
  /** Why the member could not be asked. All other fields are then absent. */
  readonly error?: string;
}

/**
 * Builds one member's entry in the JSON output of `torc status`. Fields that describe the whole ring are left out,
 * because they are the same for all members.
 */
function nodeJson(node: string, answer: NodeStatusWithClockOffset | AskError): NodeJson {
  if (answer instanceof AskError) return { node, error: answer.message };
  const { ring, places: _, changes: __, ...own } = answer;
  if (ring === undefined) return { node, ...own };
  const { standing, epoch, exchanges, crossSlot } = ring;
  return { node, standing, epoch, exchanges, ...(crossSlot && { crossSlot }), ...own };
}
