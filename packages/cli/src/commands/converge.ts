/** `torc converge`: checks, or waits until, every replica has every write and all hints are delivered. */
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { Command, Option } from 'commander';
import { AskError } from '@torc/server/net/ask-server';
import {
  replicationBacklogTotal,
  haveReplicasConverged,
  type ReplicationBacklog,
  replicationBacklogOf,
  backlogText,
} from '@torc/server/health/replication-backlog';
import type { ClusterView } from '@torc/server/health/cluster-view';
import { fetchNodeStatus } from '../ask-node.ts';
import { createProgressLine } from '../convergence/progress.ts';
import { parseDuration } from '../flags/flag-values.ts';
import { addNodeConnectionOptions, type NodeConnectionFlags } from '../flags/node-flags.ts';
import { runAndPrintExpectedErrors } from '../keys/with-store.ts';
import { printJson } from '../print-json.ts';
import { fetchClusterView } from '../ring-text/cluster-view.ts';
import { addExamples } from '../command-help.ts';

const POLL_MS = 200;

/**
 * How long `torc converge` waits without `--wait`, so that replication messages already in flight can reach the
 * followers.
 */
const FRAMES_MS = 1000;

const NOTHING: ReplicationBacklog = { behind: 0, leaderless: 0, hints: 0, missedWrites: 0, absent: [] };

interface ConvergeFlags extends NodeConnectionFlags {
  readonly wait: boolean;
  /** Timeout in milliseconds. */
  readonly timeout?: number;
}

export function convergeReplicasCommand(): Command {
  const command = new Command('converge')
    .summary('wait until every replica has every write')
    .description(
      'Check that every replica has all writes made before this command, and that all hints are delivered. This compares log positions only; use torc verify to compare the data.',
    );
  addNodeConnectionOptions(command);
  command.option('--wait', 'show progress and wait until the ring has converged', false);
  const timeout = new Option('--timeout <time>', 'maximum time to wait, such as 90s, 5m or 1h; implies --wait');
  command.addOption(timeout.argParser(parseDuration).implies({ wait: true }));
  command.option('--json', 'print the output as JSON', false);
  addExamples(command, {
    examples: [
      ['torc converge --wait', 'wait until all replicas have caught up'],
      ['torc converge --timeout 5m --json', ''],
    ],
  });
  return command.action((flags: ConvergeFlags) => runAndPrintExpectedErrors(() => converge(flags)));
}

async function converge(flags: ConvergeFlags): Promise<number> {
  const first = await fetchClusterView(await fetchNodeStatus(flags), flags.credentials);
  const { converged, pending } =
    first === undefined ? { converged: true, pending: NOTHING } : await watch(first, flags);
  if (flags.json) printJson({ converged, pending: replicationBacklogTotal(pending), ...pending });
  else if (converged) process.stdout.write('converged: every replica has every write, and all hints are delivered\n');
  else
    process.stdout.write(`not converged: ${backlogText(pending) || 'the latest writes are still being replicated'}\n`);
  return converged ? 0 : 1;
}

async function watch(
  first: ClusterView,
  flags: ConvergeFlags,
): Promise<{ converged: boolean; pending: ReplicationBacklog }> {
  const { wait, timeout = Number.POSITIVE_INFINITY } = flags;
  const untilMs = performance.now() + (wait ? timeout : FRAMES_MS);
  const line = createProgressLine();
  try {
    for (let view = first; ;) {
      const pending = replicationBacklogOf(view);
      const count = replicationBacklogTotal(pending);
      if (performance.now() >= untilMs || (!wait && count > 0)) return { converged: false, pending };
      if (count > 0) line.show(() => `${count} pending: ${backlogText(pending)}`);
      await sleep(POLL_MS);
      const next = await viewAgain(view, flags);
      if (haveReplicasConverged(view, next)) return { converged: true, pending };
      view = next;
    }
  } finally {
    line.end();
  }
}

/** Fetches the cluster's status again from any member that responds, since the node queried first may be restarting. */
async function viewAgain(view: ClusterView, flags: ConvergeFlags): Promise<ClusterView> {
  const others = Object.values(view.places).map(({ host, respPort }) => ({ ...flags, host, port: respPort }));
  let failure: unknown;
  for (const endpoint of [flags, ...others]) {
    try {
      return (await fetchClusterView(await fetchNodeStatus(endpoint), flags.credentials)) ?? view;
    } catch (error) {
      if (!(error instanceof AskError)) throw error;
      failure ??= error;
    }
  }
  throw failure;
}
