/**
 * The report in which a node describes itself for the live page. Members of different releases exchange it as JSON, so
 * its fields may be added to, but not changed.
 */
import type { ServerInfo } from '../admin/server-info.ts';
import { type MemoryAndDiskUsage, nodeStatusOf } from '../admin/status.ts';
import { scalingDecisionText } from '../autoscale/decision-text.ts';
import { fallbackOnSystemError } from '../process/error-code.ts';
import type { NodeStatus } from '../status.ts';
import type { NodeStatusWithClockOffset } from './cluster-view.ts';

const HOT_KEYS = 32;
const SLOW_COMMANDS = 8;
const SLOW_ARGS = 8;
const DECISIONS = 6;

/** Measuring the data directory examines every file, so the result is reused for this long. */
const DISK_MAX_AGE_MS = 10_000;

export interface MemberHealthReport {
  /** Changes when the node restarts, which resets the counters and the monotonic clock. */
  readonly runId: string;
  readonly monotonicMs: number;
  /** Totals since the start: the commands of this node's clients, their error replies, and the processor time. */
  readonly commands: number;
  readonly errors: number;
  readonly cpuMs: number;
  /** The latency of the last five to ten seconds, or 0 if there were too few commands for an estimate. */
  readonly p99Ms: number;
  readonly diskBytes: number;
  readonly residentBytes: number;
  readonly details?: MemberHealthReportDetails;
}

export interface MemberHealthReportDetails {
  readonly status: NodeStatusWithClockOffset;
  /** The number of partitions that wait for a repair. */
  readonly queuedRepairs: number;
  /** Entries of the hot key sketch, hottest first. `parseHotKeyIntoDbAndKey` decodes their names. */
  readonly hotKeys: readonly { readonly name: string; readonly perSecond: number }[];
  /** Newest first. `args` are the first few arguments, with one character per byte. */
  readonly slowCommands: readonly {
    readonly timeMs: number;
    readonly tookUs: number;
    readonly args: readonly string[];
    readonly hasMoreArgs: boolean;
  }[];
  /** The latest decisions of this node's autoscaler. Absent if the node has no scaling policy. */
  readonly decisions?: readonly { readonly timeMs: number; readonly text: string }[];
}

export class MemberHealthReporter {
  readonly #info: ServerInfo;
  #sizes: MemoryAndDiskUsage = { diskBytes: 0, residentBytes: 0 };
  #diskMeasuredMs = Number.NEGATIVE_INFINITY;

  constructor(info: ServerInfo) {
    this.#info = info;
  }

  report(isDetailed: boolean): MemberHealthReport {
    const info = this.#info;
    const nowMs = info.clock.monotonicMs();
    this.#measureSizes(nowMs);
    const { user, system } = info.cpuSeconds();
    return {
      runId: info.runId,
      monotonicMs: nowMs,
      commands: info.totalCommands,
      errors: [...info.stats.errors.values()].reduce((sum, count) => sum + count, 0),
      cpuMs: 1000 * (user + system),
      p99Ms: info.stats.sampler.meter.p99Ms(nowMs),
      ...this.#sizes,
      ...(isDetailed && { details: this.#details(nowMs) }),
    };
  }

  #measureSizes(nowMs: number): void {
    const isDue = nowMs - this.#diskMeasuredMs >= DISK_MAX_AGE_MS;
    if (isDue) this.#diskMeasuredMs = nowMs;
    // Both figures come from files. A lack of descriptors, or a folder deleted meanwhile, must not stop the node.
    this.#sizes = fallbackOnSystemError(this.#sizes, () => ({
      diskBytes: isDue ? this.#info.diskBytes() : this.#sizes.diskBytes,
      residentBytes: this.#info.residentBytes(),
    }));
  }

  #details(nowMs: number): MemberHealthReportDetails {
    const { node, ringHost, stats } = this.#info;
    const decisions = ringHost?.autoscaler?.status.decisions.slice(-DECISIONS);
    return {
      status: nodeStatusOf(node, this.#info, ringHost, this.#sizes),
      queuedRepairs: ringHost?.ring.queuedRepairs ?? 0,
      hotKeys: stats.sampler.meter.keys(nowMs).slice(0, HOT_KEYS),
      slowCommands: stats.slowLog.entries.slice(0, SLOW_COMMANDS).map(({ wallMs, tookUs, args }) => ({
        timeMs: wallMs,
        tookUs,
        args: args.slice(0, SLOW_ARGS).map((arg) => Buffer.from(arg).toString('latin1')),
        hasMoreArgs: args.length > SLOW_ARGS,
      })),
      ...(decisions && { decisions: decisions.map((one) => ({ timeMs: one.timeMs, text: scalingDecisionText(one) })) }),
    };
  }
}

/** Returns the function that answers peers' requests for this node's report. */
export function createHealthReportHandler(info: ServerInfo): (isDetailed: boolean) => Uint8Array {
  const reporter = new MemberHealthReporter(info);
  return (isDetailed) => {
    const report = reporter.report(isDetailed);
    const { details } = report;
    const sent =
      details === undefined ? report : { ...report, details: { ...details, status: ownPart(details.status) } };
    return Buffer.from(JSON.stringify(sent));
  };
}

/** Removes the placements and the other members, which grow with the ring and which the receiver already knows. */
function ownPart({ ring, places: _, ...status }: NodeStatus): NodeStatus {
  if (ring === undefined) return status;
  const members = ring.members.filter(({ node }) => node === ring.node);
  return { ...status, ring: { ...ring, members, classes: ring.classes.map((one) => ({ ...one, seats: [] })) } };
}
