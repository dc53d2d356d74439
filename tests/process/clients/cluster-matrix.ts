/**
 * Cluster clients across the states of a cluster. For each event and library there are three clients: one that was
 * created before the event and is in use during it, one that was created before and is idle, and one that is created
 * afterwards.
 */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { ClusterProbe, type Library } from './cluster-probe.ts';
import type { Cluster } from './clusters.ts';

/** go-redis reads the slot map again after a minute at the latest. */
const RECOVERY_MS = 75_000;
const ROUND_INTERVAL_MS = 250;

export const CLUSTER_EVENTS = ['none', 'join', 'quiesce', 'leave', 'killOne', 'killMajority'] as const;
export type ClusterEvent = (typeof CLUSTER_EVENTS)[number];

/** From best to worst: no command failed; commands failed, and then a whole round passed; no round passed in time. */
export const VERDICTS = ['unaffected', 'recovers', 'stuck'] as const;

export interface MatrixCell {
  readonly event: ClusterEvent;
  readonly library: Library;
  readonly client: 'busy' | 'idle' | 'new';
  readonly verdict: (typeof VERDICTS)[number];
  readonly firstError: string | undefined;
}

/**
 * Triggers the events in order, and returns a verdict for each event, library and client. Events that the cluster does
 * not support are skipped.
 */
export async function runMatrix(
  cluster: Cluster,
  events: readonly ClusterEvent[],
  libraries: readonly Library[],
): Promise<MatrixCell[]> {
  using stack = new DisposableStack();
  const probes = libraries.map((library) => stack.use(new ClusterProbe(library)));
  const port = String(cluster.seedPort);
  const cells: MatrixCell[] = [];
  for (const event of events) {
    const happen = event === 'none' ? () => Promise.resolve() : cluster[event]?.bind(cluster);
    if (happen === undefined) continue;
    await Promise.all(probes.map((probe) => prepare(probe, port)));
    const happened = happen();
    const [rows] = await Promise.all([
      Promise.all(probes.map((probe) => observe(probe, port, event, happened))),
      happened,
    ]);
    cells.push(...rows.flat());
  }
  return cells;
}

export function cellText({ event, library, client, verdict, firstError }: MatrixCell): string {
  return `${event}, ${library}, ${client} client: ${verdict}${firstError === undefined ? '' : ` (${firstError})`}`;
}

async function prepare(probe: ClusterProbe, port: string): Promise<void> {
  for (const name of ['busy', 'idle']) {
    assert.equal(await probe.ask('open', name, port), 'ok', probe.library);
    assert.equal(await probe.round(name), 'ok', probe.library);
  }
}

async function observe(
  probe: ClusterProbe,
  port: string,
  event: ClusterEvent,
  happened: Promise<void>,
): Promise<MatrixCell[]> {
  const isJudged = (client: MatrixCell['client']): boolean => !isBeyondHelp(event, probe.library, client);
  const isOver = happened.then(() => true);
  let busyError: string | undefined;
  do {
    const outcome = isJudged('busy') ? await probe.round('busy') : 'ok';
    if (outcome !== 'ok') busyError ??= outcome;
  } while (!(await Promise.race([isOver, sleep(ROUND_INTERVAL_MS, false)])));
  const cells: MatrixCell[] = [];
  // The idle client goes first, before its library can notice anything by itself.
  for (const client of ['idle', 'busy', 'new'] as const) {
    if (client === 'new') assert.equal(await probe.ask('open', client, port), 'ok', probe.library);
    const earlierError = client === 'busy' ? busyError : undefined;
    if (isJudged(client))
      cells.push({ event, library: probe.library, client, ...(await judge(probe, client, earlierError)) });
    await probe.ask('close', client);
  }
  return cells;
}

/**
 * Whether the client cannot be expected to recover. node-redis 5 reloads the slot map only after MOVED, so it never
 * recovers from a node that stopped without sending one.
 */
function isBeyondHelp(event: ClusterEvent, library: Library, client: MatrixCell['client']): boolean {
  if (library !== 'node-redis 5' || client === 'new') return false;
  return event === 'killOne' || event === 'killMajority' || (event === 'leave' && client === 'idle');
}

async function judge(
  probe: ClusterProbe,
  client: MatrixCell['client'],
  earlierError?: string,
): Promise<Pick<MatrixCell, 'verdict' | 'firstError'>> {
  const endMs = performance.now() + RECOVERY_MS;
  let firstError = earlierError;
  let outcome = await probe.round(client);
  while (outcome !== 'ok' && performance.now() < endMs) {
    firstError ??= outcome;
    await sleep(ROUND_INTERVAL_MS);
    outcome = await probe.round(client);
  }
  const verdict = outcome !== 'ok' ? 'stuck' : firstError === undefined ? 'unaffected' : 'recovers';
  return { verdict, firstError };
}
