/**
 * The type of an entry in the command table: how a command is described, routed, authorized and run. Other code checks
 * these fields and never compares command names. COMMAND, the statistics and `docs/reference/commands.md` are also
 * derived from the entries.
 */
import type { ByteRange } from '@torc/base/byte-range';
import type { CollectionType } from '@torc/base/record/value-type';
import type { RingApi } from '@torc/control/ring-api';
import type { RequestBudget, RoutedRequest } from '@torc/ring/request';
import type { KeyLock, LockedKeySet } from '@torc/node/store/key-lock';
import type { Reservation } from '@torc/node/memory/run-size-meter';
import type { EngineKey } from '@torc/storage/key';
import type { TopicKind } from '@torc/wire/peer/pubsub-messages';
import type { CommandArgs, CommandArgValues } from './args.ts';
import type { Call, ServicesForCommands } from './call.ts';
import type { ReplyRenderer } from './render.ts';
import type { RingAccess } from './ring-access.ts';

export type CommandFlag =
  | 'readonly'
  | 'denyoom'
  | 'admin'
  | 'blocking'
  | 'pubsub'
  | 'noscript'
  | 'loading'
  | 'stale'
  | 'skip_monitor'
  | 'skip_slowlog'
  | 'fast'
  | 'no_auth'
  | 'no_mandatory_keys'
  | 'no_multi'
  | 'no_async_loading'
  | 'allow_busy'
  | 'movablekeys';

export type CommandGroup =
  | 'bitmap'
  | 'cluster'
  | 'connection'
  | 'generic'
  | 'geo'
  | 'hash'
  | 'hyperloglog'
  | 'json'
  | 'list'
  | 'pubsub'
  | 'scripting'
  | 'search'
  | 'server'
  | 'set'
  | 'sorted-set'
  | 'stream'
  | 'string'
  | 'transactions';

/** The ACL categories that cannot be derived from a command's flags. */
export type AclCategory =
  | 'admin'
  | 'bitmap'
  | 'connection'
  | 'dangerous'
  | 'geo'
  | 'hash'
  | 'hyperloglog'
  | 'json'
  | 'keyspace'
  | 'list'
  | 'scripting'
  | 'search'
  | 'set'
  | 'sortedset'
  | 'stream'
  | 'string'
  | 'transaction';

/** A Redis key specification: which arguments are keys, and how they are accessed. */
export interface KeySpec {
  readonly flags: readonly string[];
  /** Index of the first key argument. */
  readonly first: number;
  /** Index of the last key argument, relative to `first`. A negative index counts from the end. */
  readonly last: number;
  readonly step: number;
  /** Index of the argument that holds the number of keys (`numkeys`). It replaces `last`. */
  readonly countAt?: number;
  /**
   * Returns the indexes of keys whose position depends on the call's options. It must not throw, and must find every
   * key that the command will access. The other fields then only describe the keys for COMMAND.
   */
  readonly find?: (args: CommandArgs) => readonly number[];
  /** The option that precedes the keys of `find`, searched from `first` on. Without it their position is "unknown". */
  readonly keyword?: string;
  /** 2 if only the first half of the arguments after `keyword` are keys. */
  readonly limit?: number;
  readonly notes?: string;
}

/** Says that the arguments from index 1 to `last` are channels or patterns. -1 stands for the last argument. */
export interface PubSubChannelArgsSpec {
  readonly kind: TopicKind;
  readonly last: 1 | -1;
  /** Whether the command needs no ACL permission for these channels. */
  readonly isExempt?: boolean;
}

/** A property of a command that may depend on the arguments of a call. */
export type ArgsPredicate = (args: CommandArgs) => boolean;

/** The part of a command's definition that COMMAND shows. */
export interface CommandInfo {
  /** The command's name in lower case. A subcommand is prefixed with its parent command, as in `config|get`. */
  readonly name: string;
  /** Whether the command may write. */
  readonly writes: boolean;
  /** The number of arguments, including the name. A negative number is a minimum, as in Redis. */
  readonly arity: number;
  /**
   * The maximum for Torc's own commands. Those of Redis have `Infinity`, and reject surplus arguments as Redis does.
   */
  readonly maxArity: number;
  /** Redis's command flags other than `write`, in Redis's order. */
  readonly flags: readonly CommandFlag[];
  readonly keySpecs: readonly KeySpec[];
  readonly group: CommandGroup;
  readonly categories: readonly AclCategory[];
  /** Redis's command tips for proxies and clients. */
  readonly tips?: readonly string[] | undefined;
  /** The Redis version that introduced the command, or the Torc version for Torc's own commands. */
  readonly since: string;
  readonly summary: string;
  /** Whether only Torc's own programs send the command, so that the reference omits it, and a release may change it. */
  readonly isInternal: boolean;
  readonly complexity: string;
  /** The arguments after the name, in the grammar of `table/syntax.ts`. */
  readonly syntax: string;
}

/** The point at which a command continues after a wait. */
export type CommandStep =
  | { readonly kind: 'start' }
  | RunStep
  /** Starts a long run. With `hasMemory`, the run has waited for memory, and is not checked again. */
  | { readonly kind: 'long-run'; readonly hasMemory: boolean }
  /** Applies the result of a long run. `apply` returns false, and changes nothing, if the command must start again. */
  | { readonly kind: 'apply'; readonly apply: (call: Call) => boolean }
  /** The awaited work has thrown a `Restart`, or an exception that has an error reply. */
  | { readonly kind: 'failed'; readonly error: Error }
  /** The command has changed nothing, and cannot finish on the fast path. Its connection must forward it. */
  | { readonly kind: 'forward' }
  /** A forwarded command has changed nothing, and must be returned to its sender with this result. */
  | { readonly kind: 'return'; readonly result: 'cross-slot' | 'in-doubt' };

/** Calls the command's `run`, and skips its `begin`. */
export interface RunStep {
  readonly kind: 'run';
  /** The result of `begin`. */
  readonly result?: unknown;
  /** The number of pages that have been loaded for this command. If absent, further disk reads block. */
  readonly pageLoads?: number | undefined;
  /** Present if the command has waited for memory. */
  readonly reservation?: Reservation | undefined;
}

/** The work of a command in a long run. It must have copied whatever it needs from the abandoned call. */
export interface LongRunningCommandWork {
  /** Present if the work runs scripts. The lock is then exclusive. */
  readonly scope?: LockedKeySet | undefined;
  /** Whether none of its commands writes. */
  readonly isReadOnly?: boolean;
  run(run: LongRunningCommandContext): Promise<void>;
  /** Called with the final execution of the command, and with the database that is then selected. */
  onApplied?(call: Call, db: number): void;
}

/** The services that a long run (`slicing/long-running-command.ts`) provides to its work. */
export interface LongRunningCommandContext {
  /** The context of the run's commands. It has its own session, which collects the reply and the messages. */
  readonly call: Call;
  readonly lock: KeyLock;
  /** Runs the only command of the run, whose arguments are in `call`. If it throws, the run fails. */
  command(command: Command): Promise<void>;
  /**
   * Runs a command of a transaction or script. After an error that `failsOnlyItsCommand`, its own writes are dropped,
   * and it gets an error reply. Other errors are thrown, and fail the whole run.
   */
  nested(call: Call, command: Command): Promise<void>;
  /** Resolves when the next slice may begin, or is undefined if the current one has time left. */
  pauseIfDue(): Promise<void> | undefined;
  /** Runs a generator to its end. */
  steps(steps: Generator<void, void, void>): Promise<void>;
  /** Ends the run unless its lock is valid. Call it after each wait. */
  requireLock(): void;
}

/** The fields of a call that remain valid after its connection has moved on to other commands. */
export type CallArgsAndSession = Pick<Call, 'args' | 'session'>;

/** Receives the reply to one forwarded command. */
export interface ReplySink {
  /** The latency budget, if one applies to the command. */
  readonly budget?: RequestBudget | undefined;
  /** Called before a request is run that carries the whole command, so that it can be ordered among others. */
  order?(request: RoutedRequest): void;
  /**
   * Delivers the reply, as RESP bytes or as a function that writes them. `tookUs` is the time that the command took on
   * its leader.
   */
  settle(reply: ByteRange | ReplyRenderer, tookUs: number, caller: CallArgsAndSession): void;
}

/** The context of a command's own forwarding logic. */
export interface CommandForwardingContext {
  readonly command: Command;
  readonly sink: ReplySink;
}

/**
 * Declares how a command blocks (`docs/internals/blocking.md`).
 *
 * The command's `run` never waits. It validates all arguments, and takes what is there. If there is nothing, it replies
 * with a null, which is also the whole behaviour inside MULTI and scripts. Elsewhere a null makes the client wait, and
 * `run` is called again whenever a key may be ready.
 */
export interface BlockingSpec {
  readonly type: CollectionType;
  /**
   * Returns the timeout in ms, 0 for none, or `undefined` if this call does not block. For invalid arguments it may
   * return anything or throw `CommandAborted`, because `run` reports them.
   */
  timeoutMs(args: CommandArgs): number | undefined;
  /** Returns the indexes of the keys to wait for. Default: all keys. */
  keys?(args: CommandArgs): readonly number[];
  /**
   * Returns the same call for only the key in argument `arg`. With this function, the keys of a blocking call may be in
   * different slots.
   */
  forKey?(args: CommandArgs, arg: number): CommandArgValues;
  /** Whether the reply is an array or map with an item for each ready key, instead of a pop from the first one. */
  readonly readsAllKeys?: boolean;
  /**
   * Returns whether `run` would now reply with something other than a null because of the key in argument `arg`. It
   * must not write or reply. An exception counts as true. All clients for which it is true are woken. Default: one
   * client is woken for each entry in the collection's first tree.
   */
  isReady?(call: Call, arg: number): boolean;
  /**
   * Returns arguments to use from now on, or `undefined` to keep them. It is called once, at the keys' leader, in the
   * turn in which `run` first found nothing. It must not write or reply. XREAD replaces `$` with the last ID.
   */
  resolve?(call: Call): CommandArgValues | undefined;
  /**
   * Present if the command waits for something other than keys. The result then makes the attempts, on the client's
   * node, and calls `wake` when another is due. It may keep `call`, which has the client's session.
   */
  watch?(call: Call, command: Command, wake: () => void): BlockingWatch;
}

export interface BlockingWatch {
  /** Resolves to the reply, or to `undefined` to wait. `isLast` says that the time is up. */
  attempt(isLast: boolean): Promise<ReplyRenderer | undefined>;
  close(): void;
}

/** The functions that execute a command. */
export interface CommandHandlers<Server extends ServicesForCommands> {
  /** Writes exactly one reply, or throws a `Refusal`, which replaces a partial reply. */
  readonly run: (call: Call<Server>) => void;
  /**
   * Asynchronous work that precedes `run`. Returns the value for `call.result`, or a promise of it. A command with a
   * `begin` is not allowed inside MULTI, unless `mayQueue` returns true.
   */
  readonly begin?: ((call: Call<Server>) => Promise<unknown> | ReplyRenderer | undefined) | undefined;
  readonly mayQueue?: ((call: Call<Server>) => boolean) | undefined;
  /**
   * Returns what to do after `run` has asked to restart as a long run. Default: call `run` again, and run its
   * steps in slices.
   */
  readonly longWork?: ((call: Call<Server>) => LongRunningCommandWork) | undefined;
  /** Makes the client wait if `run` finds nothing. */
  readonly blocking?: BlockingSpec | undefined;
  /** A cleanup hook. It is called when the command has thrown an exception that was converted to an error reply. */
  readonly failed?: ((call: Call<Server>) => void) | undefined;
  /**
   * Returns all keys that a call accesses. Needed only if `keySpecs` cannot describe the keys, as with keys in another
   * database or the keys of the commands queued for EXEC.
   */
  readonly places?: ((call: Call<Server>) => EngineKey[]) | undefined;
  /**
   * The implementation used in a cluster, instead of `begin` and `run`, for a command that no single leader can answer.
   * The command's arguments are valid only until this function's first `await`.
   */
  readonly onRing?:
    | ((call: Call<Server>, ring: RingApi, host: NonNullable<Server['ringHost']>) => Promise<ReplyRenderer>)
    | undefined;
}

/**
 * How a cluster routes a command. By default, a command with keys runs on the leader of those keys. A command without
 * keys runs on the node that received it.
 */
export interface CommandRoutingTraits {
  /**
   * Whether the call is a blind write: one that replies OK regardless of the stored value. A blind write can be
   * accepted without a leader and delivered later as a hint. It can run separately from the other commands of a MULTI.
   * If its reply is lost in a failover, the reply can be reconstructed.
   */
  readonly isBlind: ArgsPredicate;
  /**
   * Whether the command may run while its partition has no leader. Reads then use possibly stale replicas, and writes
   * are stored as hints. Default: true for reads, and for writes that do not depend on the stored value.
   */
  readonly isHintable: ArgsPredicate;
  /**
   * Whether a MULTI that spans several slots may run this command separately from the others. Default: true for reads
   * and blind writes.
   */
  readonly isSeparable: ArgsPredicate;
  /**
   * Whether the size of the reply does not depend on stored data, so that many calls may be in progress. Default: true
   * for blind writes, and for writes whose key specifications lack the flag `access`.
   */
  readonly hasShortReply: ArgsPredicate;
  /**
   * Returns the RESP reply that the command gives whenever it modifies data, or `undefined` if that reply varies. Used
   * to reconstruct a reply that was lost in a failover.
   */
  readonly replyIfChanged: (args: CommandArgs) => string | undefined;
  /**
   * How to run the command if its keys are in several slots and it may be split (`routing/multi-slot-route.ts`). With
   * `sum`, `list` and `ok`, each leader runs the command on its own keys, and the replies are respectively summed,
   * concatenated or reduced to one OK. With `values`, the values are fetched from their leaders, and the command runs
   * on the node that received it.
   */
  readonly acrossSlots?: 'sum' | 'list' | 'ok' | 'values' | undefined;
  /**
   * Throws if the arguments exceed a limit. It is called before any part of a command or transaction is sent, if the
   * parts run on different nodes and so cannot be rolled back together.
   */
  readonly checkLimits?: ((call: Call) => void) | undefined;
  /** Index of the first name-value option. Routing searches these options for LEVEL and ID. */
  readonly optionsAt?: number | undefined;
  /**
   * Makes the command a pipeline barrier: it starts after all earlier commands of its connection have been answered,
   * and later commands wait for it.
   */
  readonly comesAfterAll?: ArgsPredicate | undefined;
  /** Overrides the default decision whether a call is forwarded to leaders. */
  readonly isForwarded?: ((call: Call) => boolean) | undefined;
  /** Overrides the default forwarding logic. */
  readonly forward?: ((call: Call, ringHost: RingAccess, forwarder: CommandForwardingContext) => void) | undefined;
  /** Converts the leaders' reply into the reply for the client. Such a command never reads a follower's replica. */
  readonly onLeaderReply?: ((call: Call, args: CommandArgs, reply: Uint8Array) => ReplyRenderer) | undefined;
}

export interface CommandTransactionTraits {
  /** The command runs immediately inside MULTI instead of being queued. */
  readonly skipsQueue?: boolean | undefined;
  /** The command runs the queued commands (EXEC). If it fails, the transaction ends. */
  readonly runsQueue?: boolean | undefined;
  /** Set if the command runs Lua code. It says what argument 1 is: a source, a SHA-1, or the name of a function. */
  readonly script?: 'source' | 'sha' | 'function' | undefined;
  /** Whether argument 2 is a script that later commands of the transaction may run by its SHA-1. */
  readonly loadsScript?: boolean | undefined;
  /** Returns the database that this call selects for later commands, or `undefined` if the call will fail. */
  readonly selects?: ((call: Call) => number | undefined) | undefined;
  /**
   * Whether the command accesses all keys of its database. If one node has them all, the command may be part of a
   * transaction or script, in which neither its `begin` nor its `onRing` is called.
   */
  readonly coversDatabase?: boolean | undefined;
  /** Whether a script across slots may call such a command. Its `begin` then scans the ring. */
  readonly scansRing?: boolean | undefined;
  /**
   * Whether the command opens collections. It then needs a leader or a whole replica, and writes through a write set.
   * Default: true in the groups of the collection types.
   */
  readonly opensCollections?: boolean | undefined;
}

export interface CommandPubSubTraits {
  readonly channels?: PubSubChannelArgsSpec | undefined;
  /**
   * Whether the command's purpose is to send a message. CLIENT PAUSE WRITE suspends it, and a transaction skips it if
   * any of the transaction's forwarded commands may not have run.
   */
  readonly publishes?: boolean | undefined;
  /** Whether a RESP2 connection may run the command while it has subscriptions. */
  readonly runsWhileSubscribed?: boolean | undefined;
}

/**
 * The security properties of a command: the ACL permissions that it needs beyond those in its key specifications, and
 * which of its arguments are secret.
 */
export interface CommandSecurityTraits {
  /**
   * Returns the access (`READ`, `WRITE`) that a call needs to its keys. If defined, it overrides the access derived
   * from `keySpecs`.
   */
  readonly keyAccess?: ((args: CommandArgs) => number) | undefined;
  /**
   * The access (`READ`, `WRITE`) that a user must have to every key in order to run the command. This is stricter than
   * Redis, where a user who is limited to one prefix can flush or monitor every key.
   */
  readonly everyKeyAccess?: number | undefined;
  /**
   * Returns `undefined` unless the call reads keys whose names depend on stored data. Such a call needs read access to
   * every key, and the result is the error reply for a user who lacks it.
   */
  readonly patternRefusal?: ((args: CommandArgs) => string | undefined) | undefined;
  /** Index of an argument that is a key prefix. The user must be allowed to read every key that begins with it. */
  readonly prefixAt?: number | undefined;
  /**
   * The databases that a call accesses. Default: the selected one, `db`, for reads and commands with keys; else none.
   */
  readonly databases?: ((args: CommandArgs, db: number) => readonly number[] | 'all') | undefined;
  /** Whether an argument may be a password, which the slow log and MONITOR must not show. */
  readonly isSecret?: ((args: CommandArgs, arg: number) => boolean) | undefined;
}

/**
 * An entry of the command table. `table/row.ts` builds it from the command's declaration, and computes the fields
 * below.
 */
export interface Command
  extends CommandInfo,
    CommandHandlers<ServicesForCommands>,
    CommandRoutingTraits,
    CommandTransactionTraits,
    CommandPubSubTraits,
    CommandSecurityTraits {
  /** Whether the command changes the state of its connection, and so cannot be used over HTTP. */
  readonly needsConnection?: boolean | undefined;
  /** The subcommands, selected by argument 1. Without that argument the command itself runs, if its arity allows. */
  readonly subcommands?: readonly Command[] | undefined;
  /**
   * The first key, last key (negative counts from the end) and step, as in Redis; 0 for none. Keys that follow a
   * `numkeys` argument or an option are not included.
   */
  readonly keys: readonly [number, number, number];
  /** Whether it has the flag `readonly`: it changes neither data nor the state of its connection. */
  readonly isRead: boolean;
  /**
   * Whether the command always takes exactly one key, and has no option to override the connection's consistency level.
   */
  readonly isSimple: boolean;
  /** Whether it may be abandoned to wait for memory. Only commands on keys can be restarted safely after any read. */
  readonly mayWaitForMemory: boolean;
  /**
   * Whether a script may call the command. Torc's own commands with a LEVEL option are excluded, because their replies
   * depend on replication.
   */
  readonly runsInScripts: boolean;
  /** Whether it has the flag `denyoom`: it is rejected while the disk or the memory is full. */
  readonly needsRoom: boolean;
  /** Whether it has the flag `movablekeys`: `keys` does not describe all of its keys. */
  readonly hasMovableKeys: boolean;
  /**
   * Whether the statistics may measure a run of consecutive calls of this command with one clock reading, instead of
   * timing each call. Default: true if the command has the flag `fast`.
   */
  readonly isQuick: boolean;
  /**
   * Whether `begin` and `onRing` do the command's work, as in KEYS, so that they count as execution time. Otherwise
   * they only wait, as in WAIT. Default: true in the category `keyspace`.
   */
  readonly timesAsyncWork: boolean;
}
