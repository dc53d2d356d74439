/** The services that commands need in an application that embeds a node. */
import { memberOf } from '@torc/control/member';
import type { NodePorts } from '@torc/node/compose';
import type { TorcNode } from '@torc/node/node';
import type { RingApi } from '@torc/control/ring-api';
import { BatchDurabilityWaiters } from '@torc/storage/commit-log/batch-durability-waiters';
import { commandCatalogOf } from '../acl/command-catalog-of.ts';
import type { CommandStatsObserver, ServicesForCommands } from '../call.ts';
import { DATA_COMMANDS } from '../data-commands.ts';
import { ScanCursors } from '../keys/scan-cursors.ts';
import { ForwardedCommandRunner } from '../routing/forwarded-command-runner.ts';
import type { ScriptWorkers } from '../scripting/lua/bridge.ts';
import { ScriptingState } from '../scripting/scripts.ts';
import { CommandTable } from '../table/command-table.ts';

export interface EmbeddedHost extends ServicesForCommands {
  readonly table: CommandTable;
  /** The commands that are waiting for a write batch. The node's listener reports durable and rejected batches here. */
  readonly batches: BatchDurabilityWaiters;
}

/**
 * On a ring member, this also starts to run the commands that other nodes forward. The caller then supplies `ring`, so
 * that a standalone node does not load its code.
 */
export function startEmbeddedHost(
  node: TorcNode,
  { clock, random }: NodePorts,
  workers: ScriptWorkers,
  ring?: RingApi,
): EmbeddedHost {
  const member = memberOf(node);
  const ignore = (): void => {};
  const table = new CommandTable(DATA_COMMANDS);
  const host: EmbeddedHost = {
    node,
    clock,
    ringHost: member && ring && { ring, leaders: member.router },
    table,
    batches: new BatchDurabilityWaiters(),
    scripts: new ScriptingState({ clock, keyLocks: node.keyLocks, catalog: () => commandCatalogOf(table), workers }),
    stats: { keyspaceHits: 0, keyspaceMisses: 0, ranQueued: ignore, rejected: ignore },
    scanCursors: new ScanCursors(node.identity.boot, node.identity.actor),
    refusedBatches: 0,
    random: () => random.fraction(),
    onQueued: ignore,
    onScriptCommand: ignore,
    onDenied: ignore,
  };
  member?.begin(new ForwardedCommandRunner(host, table));
  return host;
}

/** Makes the host count its hits and misses in the statistics of a server, whose INFO then reports both. */
export function shareLookupCounts({ stats }: EmbeddedHost, shared: CommandStatsObserver): void {
  for (const name of ['keyspaceHits', 'keyspaceMisses'] as const) {
    shared[name] += stats[name];
    Object.defineProperty(stats, name, {
      get: () => shared[name],
      set(count: number) {
        shared[name] = count;
      },
    });
  }
}
