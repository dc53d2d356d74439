/** Merges the members' hot keys, slow and unknown commands, and scaling decisions, as far as a user may see them. */
import type { CompiledAclRights } from '@torc/commands/acl/rights';
import { MAX_UNKNOWN_COMMANDS } from '@torc/commands/admin/info/unknown-commands';
import {
  type AutoscalerStatus,
  CHART_HISTORY_MS,
  type HotKey,
  type SlowCommand,
  type DashboardSnapshot,
} from '@torc/dashboard/model';
import { parseHotKeyIntoDbAndKey } from '@torc/commands/admin/heat/sampled-keys';
import { contentionWarnings } from '../../health/contended-keys.ts';
import type { MemberHealthReportDetails } from '../../health/member-report.ts';
import { formatBytesQuotedIfNeeded, quoteBytes } from '../../bytes-text.ts';

const ROWS = 6;

/** The nodes' details, by node name. */
export type HealthReportDetailsByNode = ReadonlyMap<string, MemberHealthReportDetails>;

export function clusterActivityVisibleToUser(
  rights: CompiledAclRights,
  details: HealthReportDetailsByNode,
): Pick<DashboardSnapshot, 'hotKeys' | 'contention' | 'slowCommands' | 'unknownCommands' | 'autoscaler'> {
  // The slow log truncates arguments and omits the database, so its entries cannot be checked key by key.
  const { readsAllData } = rights;
  const statuses = Array.from(details.values(), ({ status }) => status);
  return {
    contention: contentionWarnings(statuses, (db) => rights.readable(db) === undefined),
    hotKeys: rights.allows('torc.hot') ? hotKeys(details, rights) : null,
    slowCommands: rights.allows('slowlog|get') ? slowCommands(details, readsAllData) : null,
    // A broken client may send a key or a value in place of a command's name.
    unknownCommands: readsAllData ? unknownCommands(details) : null,
    autoscaler: rights.allows('torc.autoscale') ? autoscaler(details) : null,
  };
}

function hotKeys(details: HealthReportDetailsByNode, rights: CompiledAclRights): HotKey[] {
  const reported = [...details.values()].flatMap((one) => one.hotKeys);
  return [...Map.groupBy(reported, ({ name }) => name)]
    .map(([name, same]) => ({
      ...parseHotKeyIntoDbAndKey(name),
      perSecond: same.reduce((sum, one) => sum + one.perSecond, 0),
    }))
    .filter(({ db, key }) => rights.readable(db)?.(key, 0, key.length) ?? true)
    .sort((a, b) => b.perSecond - a.perSecond)
    .slice(0, ROWS)
    .map(({ db, key, perSecond }) => ({ db, key: formatBytesQuotedIfNeeded(key), perSecond }));
}

function slowCommands(details: HealthReportDetailsByNode, showsArguments: boolean): SlowCommand[] {
  const entries = [...details].flatMap(([node, one]) => one.slowCommands.map((entry) => ({ node, ...entry })));
  return newest(entries).map(({ node, timeMs, tookUs, args, hasMoreArgs }) => {
    const shown = showsArguments ? args : args.slice(0, 1);
    const rest = hasMoreArgs || shown.length < args.length ? ['…'] : [];
    return { node, timeMs, tookMs: tookUs / 1000, command: [...shown.map(argumentText), ...rest].join(' ') };
  });
}

function unknownCommands(details: HealthReportDetailsByNode): string[] {
  const recent = [...details.values()].flatMap(({ status, unknownCommands: entries }) =>
    entries.filter(({ timeMs }) => timeMs > status.timeMs - CHART_HISTORY_MS),
  );
  const names = recent.sort((a, b) => b.timeMs - a.timeMs).map(({ name }) => name);
  return [...new Set(names)].slice(0, MAX_UNKNOWN_COMMANDS).sort();
}

function argumentText(arg: string): string {
  const bytes = Buffer.from(arg, 'latin1');
  return arg.includes(' ') ? quoteBytes(bytes) : formatBytesQuotedIfNeeded(bytes);
}

function autoscaler(details: HealthReportDetailsByNode): AutoscalerStatus {
  const all = [...details.values()];
  return {
    isConfigured: all.some(({ decisions }) => decisions !== undefined),
    decisions: newest(all.flatMap(({ decisions = [] }) => decisions)),
  };
}

function newest<T extends { readonly timeMs: number }>(entries: T[]): T[] {
  return entries.sort((a, b) => b.timeMs - a.timeMs).slice(0, ROWS);
}
