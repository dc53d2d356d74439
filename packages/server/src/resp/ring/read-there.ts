/**
 * Commands that only look at the values of their keys: on a ring these are read there, each by itself, and then the command runs as
 * it does on a node that is alone, on what came. So there is one way to answer, and it cannot differ.
 */
import type { Sibling } from '@torc/base/record/record';
import type { ReadView } from '@torc/node/replica/views';
import type { CommandArgs } from '../command-args.ts';
import type { Command } from '../command.ts';
import { Session } from '../session.ts';
import { holding, type Render } from './parked-replies.ts';

/** By argument; `undefined`: there is no value. */
export type KeyReads = ReadonlyMap<number, Sibling | undefined>;

/** The reply of a command that finds these values. */
export function runOn(
  command: Command,
  { host, id, info, node }: Session,
  { args, db, reads }: { readonly args: CommandArgs; readonly db: number; readonly reads: KeyReads },
): Render {
  let bytes = 0;
  for (const found of reads.values()) bytes += found?.value.length ?? 0;
  return holding(bytes, (reply) => {
    const looking = new Session(id, node, args, reply, info, host);
    looking.db = db;
    looking.reads = reads;
    command.run(looking);
  });
}

/** Shows what came as a read of this node would; whether there is a value. */
export function showRead(reads: KeyReads, arg: number, view: ReadView): boolean {
  const found = reads.get(arg);
  view.live = found !== undefined;
  view.pendingBatch = 0;
  if (found === undefined) return false;
  view.bytes = found.value;
  view.words = undefined;
  view.valueStart = 0;
  view.valueEnd = found.value.length;
  view.expiresAtMs = found.expiresAtMs ?? 0;
  return true;
}
