/**
 * A row of the command table: all that is told of a command, and what it does. COMMAND, its DOCS, the statistics and the
 * page `docs/concepts/commands.md` come from these rows and from nothing else.
 */
import type { RingApi } from '@torc/node/admin/ring-api';
import type { EngineKey } from '@torc/storage/key';
import type { Render } from '@torc/server/resp/ring/parked-replies';
import type { RingHost } from '@torc/server/admin/ring-host';
import type { Session } from './session.ts';

export type CommandFlag =
  | 'readonly'
  | 'denyoom'
  | 'admin'
  | 'noscript'
  | 'loading'
  | 'stale'
  | 'skip_monitor'
  | 'skip_slowlog'
  | 'fast'
  | 'no_auth'
  | 'no_multi'
  | 'no_async_loading'
  | 'allow_busy'
  | 'movablekeys';

export type CommandGroup =
  | 'bitmap'
  | 'cluster'
  | 'connection'
  | 'generic'
  | 'scripting'
  | 'server'
  | 'string'
  | 'transactions';

/** Categories that do not follow from the flags. */
export type AclCategory =
  | 'admin'
  | 'bitmap'
  | 'connection'
  | 'dangerous'
  | 'keyspace'
  | 'scripting'
  | 'string'
  | 'transaction';

/** A range of arguments that are keys, and the kind of access, in Redis's terms. */
export interface KeySpec {
  readonly flags: readonly string[];
  /** The first key's argument, the last relative to it (negative counts from the end), and the step. */
  readonly first: number;
  readonly last: number;
  readonly step: number;
  readonly notes?: string;
}

export type OnRing = (session: Session, ring: RingApi, host: RingHost) => Promise<Render>;

export interface Command {
  /** Lower case; `container|name` for a subcommand. */
  readonly name: string;
  /** Whether it may write. */
  readonly writes: boolean;
  /** It has the flag `readonly`: it changes neither data nor the state of its connection. */
  readonly isRead: boolean;
  /** How many arguments, the name included; negative: at least that many. */
  readonly arity: number;
  /** As COMMAND tells them, beside `write`, in its order. */
  readonly flags: readonly CommandFlag[];
  /** Which arguments are keys, as Redis numbers them: first, last (negative counts from the end), step; 0 for none. */
  readonly keys: readonly [number, number, number];
  /** It always has exactly one key, and the level of its connection: no call of it has to be examined for either. */
  readonly isSimple: boolean;
  readonly keySpecs?: readonly KeySpec[] | undefined;
  readonly group: CommandGroup;
  readonly categories?: readonly AclCategory[] | undefined;
  /** Hints for proxies and clients, in Redis's words. */
  readonly tips?: readonly string[] | undefined;
  /** The version of Redis that brought it; of Torc for its own. */
  readonly since: string;
  readonly summary: string;
  readonly complexity: string;
  /** The arguments behind the name, in the grammar of `command-syntax.ts`. */
  readonly syntax: string;
  /** Found by argument 1. Without one, the row itself is run, if its arity allows it. */
  readonly subcommands?: readonly Command[] | undefined;
  /** All keys that it needs, where `keys` does not tell: those of another bucket, or of other commands. */
  readonly places?: ((session: Session) => EngineKey[]) | undefined;
  /**
   * Work that does not fit into a turn. The connection stops until it settles; then the command is run, with the result in
   * `session.brought`. `undefined`: there is none this time. Such a command does not run inside MULTI,
   * unless `mayQueue` says so.
   */
  readonly begin?: ((session: Session) => Promise<unknown> | undefined) | undefined;
  /** Whether this call can do without its `begin`, so that MULTI may queue it. */
  readonly mayQueue?: ((session: Session) => boolean) | undefined;
  /** It ended with a `Refusal` or with what the disk answered: what must not stay as it is, goes here. */
  readonly failed?: ((session: Session) => void) | undefined;
  /** Writes exactly one reply, or throws a `Refusal`. A partial reply is discarded when it throws. */
  readonly run: (session: Session) => void;
  /**
   * For commands about the whole ring, which no single leader can answer: replaces `run` and `begin` there. It settles
   * with a function that writes the reply; the arguments are valid until it first awaits. Without it, a command with
   * keys runs at their leader, and any other on the node that was asked.
   */
  readonly onRing?: OnRing | undefined;
  /** In a ring it begins when all before it have been answered, and nothing behind it begins before it is answered. */
  readonly comesAfterAll?: boolean | undefined;
}

/** The complaint Redis makes about a command's own arguments. */
export const SYNTAX_ERROR = 'ERR syntax error';
export const NOT_AN_INTEGER = 'ERR value is not an integer or out of range';
