/**
 * Plans commands without a ring or a store. Database 0 is sharded into two hash ranges, 1 is unsharded, 2 is sharded
 * and keeps siblings, and 3 is closed because its layout is changing.
 */
import assert from 'node:assert/strict';
import type { Level } from '@torc/base/consistency-level';
import { NO_OP_PROBE } from '@torc/base/ports/probe';
import { ringPositionOf } from '@torc/base/position';
import type { RouterApi } from '@torc/ring/request';
import { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import { argsFromValues, type CommandArgs } from '../../src/args.ts';
import { Call, type ServicesForCommands } from '../../src/call.ts';
import type { Command } from '../../src/command.ts';
import { DATA_COMMANDS } from '../../src/data-commands.ts';
import { TorcLimitError } from '../../src/errors.ts';
import type { CrossSlotTransactionMode } from '../../src/ring-access.ts';
import { CommandPlan, planCommand } from '../../src/routing/plan.ts';
import { Session } from '../../src/session.ts';
import { CommandTable } from '../../src/table/command-table.ts';
import { defineCommandGroup } from '../../src/table/row.ts';
import { Transaction } from '../../src/transaction.ts';

/** The keys `b` and `c` are in the low range, and `a` is in the high one. */
export const RANGES = { low: 0, high: 1, unsharded: 0x8000 } as const;

export interface Situation {
  readonly db?: number;
  readonly level?: Level;
  readonly mode?: CrossSlotTransactionMode;
  readonly isStandalone?: boolean;
  readonly isEmbedded?: boolean;
  /** The commands of an open MULTI. */
  readonly queue?: readonly string[];
  readonly mayBlock?: boolean;
}

/** Only a server has commands with a `forward`, such as TORC.BACKUP. */
const CUSTOM = { name: 'custom', since: '0.7.0', summary: '', isForwarded: () => true, forward() {}, run() {} };

const TABLE = new CommandTable([...DATA_COMMANDS, ...defineCommandGroup('server', [CUSTOM])]);

const partitionAt = (db: number, position: number): number => (db === 1 ? RANGES.unsharded : position >>> 31);

const LEADERS: Partial<RouterApi> = {
  partitionAt,
  rangeIdAt: (db, position) => (db === 3 ? undefined : partitionAt(db, position)),
  mayRunWithoutLeader: (_db, level) => level === 'one',
  mayFollow: (request) => !request.isFinished,
  pauseOf: () => undefined,
};

const NODE = {
  advice: { unshard: () => 'torc db' },
  buckets: [0, 1, 2, 3].map((db) => ({ db, conflict: db === 2 ? 'siblings' : 'lww' })),
  keyspace: {
    positionOf: (_: number, ...key: Parameters<typeof ringPositionOf>) => ringPositionOf(...key),
    requireSizes(keyBytes: number): void {
      if (keyBytes > 8) throw new TorcLimitError('ERR long key');
    },
  },
  levels: { of: () => ({ read: 'quorum', write: 'quorum' }) },
  limits: { publishedBytes: 1024, valueBytes: 1024 },
  probe: NO_OP_PROBE,
};

export function planOf(line: string, situation: Situation = {}): CommandPlan {
  const { db = 0, isEmbedded = false, isStandalone = false, level, mayBlock, mode } = situation;
  const ringHost = isStandalone ? undefined : { leaders: LEADERS, multiOverSlots: mode };
  const server = { node: NODE, ringHost, scripts: {} } as unknown as ServicesForCommands;
  const session = Object.assign(new Session(new ReplyBuffer()), { db, readLevel: level, writeLevel: level });
  if (situation.queue !== undefined) session.transaction = Object.assign(new Transaction<Command>(), { isOpen: true });
  for (const queued of situation.queue ?? []) session.transaction?.enqueue(...commandOf(queued));
  const [command, args] = commandOf(line);
  const call = new Call(server, session, args);
  call.origin.isEmbedded = isEmbedded;
  return planCommand(new CommandPlan(call), command, mayBlock);
}

function commandOf(line: string): [Command, CommandArgs] {
  const words = line.split(' ');
  const command = TABLE.findByText(words[0] as string);
  assert.ok(command !== undefined, line);
  return [command, argsFromValues(words)];
}
