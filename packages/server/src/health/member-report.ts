/**
 * The report in which a node describes itself for the live page. Members of different releases exchange it as JSON, so
 * its fields may be added to, but not changed.
 */
import type { CommandStats } from '@torc/commands/admin/info/command-stats';
import type { UnknownCommand } from '@torc/commands/admin/info/unknown-commands';
import type { EvictionStatus } from '@torc/node/eviction/budget';
import type { BudgetReport } from '@torc/node/eviction/budget-report';
import type { ServerInfo } from '../admin/server-info.ts';
import { nodeStatusOf } from '../admin/status.ts';
import { scalingDecisionText } from '../autoscale/decision-text.ts';
import { totalBytesOf } from '../directory/disk-space.ts';
import { fallbackOnSystemError } from '../process/error-code.ts';
import type { NodeStatus } from '../status.ts';
import type { NodeStatusWithClockOffset } from './cluster-view.ts';

const HOT_KEYS = 32;
const SLOW_COMMANDS = 8;
const SLOW_ARGS = 8;
const DECISIONS = 6;

/**
 * The form of error codes that are reported by name. The first word of a script's error can be anything, including
 * stored data that the viewer is not allowed to read.
 */
const ERROR_CODE = /^[A-Z_]{1,24}$/;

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
  /** INFO's `keyspace_hits` and `keyspace_misses`. */
  readonly hits: number;
  readonly misses: number;
  readonly evictedKeys: number;
  /** Without the connections of the live page. */
  readonly clients: number;
  readonly errorCodes: readonly ErrorCount[];
  readonly details?: MemberHealthReportDetails;
}

interface ErrorCount {
  /** Null for the errors whose code does not match `ERROR_CODE`. */
  readonly code: string | null;
  readonly count: number;
  /** The command that most recently failed with this code, if it is known. */
  readonly command: string | null;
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
  readonly freeDiskBytes: number | null;
  readonly eviction: EvictionStatus;
  /** The member's part of the reply to TORC.BUDGETS. */
  readonly budgets: BudgetReport;
  readonly unknownCommands: readonly UnknownCommand[];
  /** The databases in which the member leads a part of a change feed. Absent before release 0.7. */
  readonly feedDatabases?: readonly number[];
}

export class MemberHealthReporter {
  readonly #info: ServerInfo;
  #residentBytes = 0;

  constructor(info: ServerInfo) {
    this.#info = info;
  }

  report(isDetailed: boolean): MemberHealthReport {
    const info = this.#info;
    const nowMs = info.clock.monotonicMs();
    // The figure comes from a file. A lack of descriptors must not stop the node.
    this.#residentBytes = fallbackOnSystemError(this.#residentBytes, () => info.residentBytes());
    const { user, system } = info.cpuSeconds();
    const eviction = info.node.evictor.status();
    const errorCodes = errorCountsOf(info.stats);
    return {
      runId: info.runId,
      monotonicMs: nowMs,
      commands: info.totalCommands,
      errors: errorCodes.reduce((sum, { count }) => sum + count, 0),
      cpuMs: 1000 * (user + system),
      p99Ms: info.stats.sampler.meter.p99Ms(nowMs),
      diskBytes: totalBytesOf(info.diskSpace.recent()),
      residentBytes: this.#residentBytes,
      hits: info.stats.keyspaceHits,
      misses: info.stats.keyspaceMisses,
      evictedKeys: eviction.evictedKeys,
      clients: info.connections() - info.livePageConnections(),
      errorCodes,
      ...(isDetailed && { details: this.#details(nowMs, eviction) }),
    };
  }

  #details(nowMs: number, eviction: EvictionStatus): MemberHealthReportDetails {
    const { node, ringHost, stats } = this.#info;
    const decisions = ringHost?.autoscaler?.status.decisions.slice(-DECISIONS);
    return {
      status: nodeStatusOf(node, this.#info, ringHost, {
        residentBytes: this.#residentBytes,
        space: this.#info.diskSpace.recent(),
      }),
      freeDiskBytes: node.freeDiskBytes() ?? null,
      eviction,
      budgets: node.evictor.budgetReport(),
      unknownCommands: stats.unknownCommands.entries,
      feedDatabases: [...node.feeds.ledLogs().keys()],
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

/** Leaves out the errors that client libraries expect while they connect. */
function errorCountsOf(stats: CommandStats): ErrorCount[] {
  const named = [...stats.errors]
    .filter(([code]) => ERROR_CODE.test(code))
    .map(([code, count]) => ({
      code,
      count,
      command: stats.lastFailedWith(code)?.name.replace('|', ' ').toUpperCase() ?? null,
    }));
  const others = named.reduce((rest, { count }) => rest - count, stats.errorReplies);
  const unexpected = named.map((one) => ({ ...one, count: one.count - stats.probeErrorsWith(one.code) }));
  return [...unexpected, { code: null, count: others, command: null }].filter(({ count }) => count !== 0);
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
