/** The transport that carries a command to a node and returns its reply, over a socket or within the process. */
import type { Reply } from '@torc/wire/resp/reply';
import type { Level } from '@torc/base/consistency-level';
import type { PendingCall } from '../api/call.ts';
import type { StoreDriver } from '../api/driver.ts';

export type Argument = string | Uint8Array;

export interface Request {
  readonly key: Uint8Array | undefined;
  readonly args: readonly Argument[];
  /** Whether it is safe to resend the request even if the first attempt may have reached the node. */
  readonly mayRepeat: boolean;
  /** Whether the command comes from `Store.command` or a view, so that its reply may have any form. */
  readonly isRaw?: true;
  /** Whether the command may wait for other clients, so that it must not share a connection. */
  readonly mayBlock?: boolean;
  /** Whether this is a read that any replica may answer. */
  readonly readsAnyReplica?: boolean;
  /** Whether this is a read that any replica in the data centre of the receiving node may answer. */
  readonly readsLocalReplica?: boolean;
  /**
   * The consistency level to set on the connection before the command is sent. Used for commands that do not accept a
   * `LEVEL` option. Default: the level of the database or node.
   */
  readonly connectionLevel?: Level | undefined;
  /** Whether `args` has the option `LEVEL`, so that the connection's level does not matter. */
  readonly hasLevelOption?: boolean;
}

export interface CommandChannel extends Pick<StoreDriver, 'subscribe' | 'track'> {
  /** Returns a successful reply. Failures are thrown, according to the contract of `StoreDriver`. */
  ask(request: Request, call: PendingCall): Reply | Promise<Reply>;
  close(): Promise<void>;
}
