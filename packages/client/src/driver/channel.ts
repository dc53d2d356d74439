/** The way of a command to a node and of its reply back: over sockets, or within the program. */
import type { Reply } from '@torc/wire/resp/reply';
import type { Level } from '@torc/base/level';
import type { Call } from '../api/call.ts';

export type Argument = string | Uint8Array;

export interface Request {
  readonly key: Uint8Array | undefined;
  readonly args: readonly Argument[];
  /** Whether it may be sent again after it may have arrived. */
  readonly mayRepeat: boolean;
  /** It is a read that any replica may answer. */
  readonly readsAnyCopy?: boolean;
  /** The command takes `MET`. */
  readonly wantsMet?: true;
  /** For a command that takes no `LEVEL`. */
  readonly connectionLevel?: Level | undefined;
}

export interface Channel {
  /** The node is a lone one of an earlier release: it knows only Redis's commands. */
  readonly isPlain: boolean;
  /** Gives a reply that is no error, and keeps the contract of `StoreDriver`. */
  ask(request: Request, call: Call): Reply | Promise<Reply>;
  close(): Promise<void>;
}
