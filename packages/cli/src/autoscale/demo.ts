/**
 * `torc autoscale demo`: raises and lowers the load on a local ring to show the autoscaler adding and removing nodes.
 * This process only generates the load and reports; the decisions are made by the ring.
 */
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Store } from '@torc/client/api/store';
import type { ScalingDecisionRecord } from '@torc/server/autoscale/autoscale-settings';
import { scalingDecisionText } from '@torc/server/autoscale/decision-text';
import type { NodeEndpoint } from '../ask-node.ts';
import { connectToStore, EXIT_FAILED } from '../keys/with-store.ts';
import { printJson } from '../print-json.ts';
import { askAutoscalerStatus } from './ask-autoscaler.ts';
import { VerifyingLoadGenerator } from './verifying-load-generator.ts';
import { DEMO_NODES, DemoRing } from './demo-ring.ts';

const PHASES = [
  { says: 'The load rises', rate: 600, nodes: DEMO_NODES.max },
  { says: 'The load falls', rate: 50, nodes: DEMO_NODES.min },
] as const;

/**
 * A node runs a limited number of one connection's commands at a time. On a busy machine, where a command can take half
 * a second while partitions move, a single client could not sustain the rate, and its calls would time out in a queue.
 */
const CLIENT_COUNT = 8;

const PHASE_MS = 300_000;
const POLL_MS = 250;

export interface DemoOptions {
  readonly main: string;
  readonly port: number;
  readonly json: boolean;
}

/** The output of `--json`. The field names are a released interface. */
export interface DemoResult {
  /** Whether the ring reached the expected size in every phase. */
  readonly hasFollowed: boolean;
  readonly requests: number;
  readonly failed: number;
  readonly firstFailure: string | null;
  readonly slowestMs: number;
  readonly keys: number;
  readonly lost: number;
  /** Every decision observed, including repeats. */
  readonly decisions: readonly ScalingDecisionRecord[];
}

type Say = (line: string) => void;

/** Runs the demo and returns the exit code. */
export async function runDemo({ main, port, json }: DemoOptions): Promise<number> {
  const stop = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => stop.abort());
  // Replace the default handler, which exits when the output pipe closes. The demo must stop its nodes before it exits.
  process.stdout.removeAllListeners('error').on('error', () => stop.abort());
  const beganMs = performance.now();
  const say: Say = (line) => {
    if (!json) process.stdout.write(`${((performance.now() - beganMs) / 1000).toFixed(0).padStart(4)} s  ${line}\n`);
  };
  const ring = new DemoRing();
  let keepsLogs = false;
  try {
    say(`Starting three nodes on ports ${port} and up. Their policy and logs are in ${ring.folder}.`);
    await ring.start(main, port, stop.signal);
    const result = stop.signal.aborted ? undefined : await play(port, stop.signal, say);
    if (result === undefined) return EXIT_FAILED;
    if (json) printJson(result);
    for (const line of summaryOf(result)) say(line);
    keepsLogs = !result.hasFollowed || result.failed + result.lost > 0;
    if (keepsLogs) process.stderr.write(`torc: the demo failed; its logs are kept in ${ring.folder}\n`);
    return keepsLogs ? EXIT_FAILED : 0;
  } finally {
    await ring.stop(keepsLogs);
  }
}

/** Runs all load phases. Returns `undefined` if interrupted. */
async function play(port: number, stop: AbortSignal, say: Say): Promise<DemoResult | undefined> {
  const endpoint = { host: '127.0.0.1', port, credentials: {} };
  const stores: Store[] = [];
  while (stores.length < CLIENT_COUNT) stores.push(await connectToStore(endpoint));
  const load = new VerifyingLoadGenerator(stores);
  const over = new AbortController();
  const running = load.run(over.signal);
  const decisions: ScalingDecisionRecord[] = [];
  let hasFollowed = true;
  try {
    for (const { says, rate, nodes } of PHASES) {
      if (!hasFollowed) break;
      say(`${says} to ${rate} requests a second.`);
      load.rate = rate;
      hasFollowed = await watch(endpoint, nodes, decisions, stop, say);
    }
    over.abort();
    await running;
    if (stop.aborted) return undefined;
    const [requests, slowestMs] = [load.answered + load.failed, Math.round(load.slowestMs)];
    await load.checkAll();
    const { failed, firstFailure = null, lost, written } = load;
    return { hasFollowed, requests, failed, firstFailure, slowestMs, keys: written.length, lost: lost.size, decisions };
  } finally {
    over.abort();
    await running;
    await Promise.all(stores.map((store) => store.close()));
  }
}

/** Prints decisions until the ring has settled at `nodes` members. Returns false on timeout or interruption. */
async function watch(
  endpoint: NodeEndpoint,
  nodes: number,
  seen: ScalingDecisionRecord[],
  stop: AbortSignal,
  say: Say,
): Promise<boolean> {
  const untilMs = performance.now() + PHASE_MS;
  for (; !stop.aborted && performance.now() < untilMs; await sleep(POLL_MS)) {
    const told = (await askAutoscalerStatus(endpoint)).own?.decisions ?? [];
    for (const record of told.filter(({ timeMs }) => timeMs > (seen.at(-1)?.timeMs ?? 0))) {
      const { inputs, reason } = record;
      const isNews = reason !== seen.at(-1)?.reason && reason !== 'paused';
      if (isNews)
        say(`  ${inputs.nodes} nodes, ${String(inputs.commands).padStart(3)}/s each  ${scalingDecisionText(record)}`);
      seen.push(record);
    }
    const last = seen.at(-1)?.inputs;
    if (last?.nodes === nodes && !last.isChanging && last.isReplicated) return true;
  }
  return false;
}

function summaryOf({ failed, firstFailure, hasFollowed, keys, lost, requests, slowestMs }: DemoResult): string[] {
  return [
    ...(hasFollowed ? [] : [`The ring did not scale to the load within ${PHASE_MS / 1000} s.`]),
    `${requests} requests, ${failed} failed${firstFailure === null ? '' : ` (${firstFailure})`}. The slowest took ${slowestMs} ms.`,
    `${keys} keys were written and read back, ${lost} lost.`,
  ];
}
