/**
 * The execution context of one command: its arguments, its keyspace and its reply buffer. It is the same whether the
 * command came from a socket, a peer, the library or a transaction. A caller reuses one `Call` for consecutive
 * commands, so the hot path allocates nothing.
 *
 * A command may run in a call that is derived from another: a `nested` one in a transaction, a `detached` one if it
 * runs long or blocks, or that of a script. `inherit` alone decides what such a call takes from its outer call.
 */
import { LARGE_BUFFER_BYTES } from '@torc/base/large-buffers';
import type { Clock } from '@torc/base/ports/clock';
import { copyToSlab } from '@torc/base/slab';
import type { TorcNode } from '@torc/node/node';
import { isUnsharded, type RequestId } from '@torc/ring/request';
import type { Keyspace } from '@torc/node/store/keyspace';
import { ValueVersionToWrite, KeyReadResultView } from '@torc/node/store/views';
import type { AcquiredRecords } from '@torc/ring/transactions/acquired-records';
import { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import type { PermissionDenial } from './acl/rights.ts';
import { type CommandArgs, parseInt64Arg, isKeywordArg, NOT_AN_INTEGER, printableArg } from './args.ts';
import type { Command } from './command.ts';
import type { ScanCursors } from './keys/scan-cursors.ts';
import type { RingAccess } from './ring-access.ts';
import type { ForwardedScriptContext } from './routing/script-context.ts';
import type { ScriptingState } from './scripting/scripts.ts';
import { Session } from './session.ts';
import type { Int64 } from './values/int64.ts';

/** The services that commands need. The server provides them, or the library for an embedded node. */
export interface ServicesForCommands {
  readonly node: TorcNode;
  readonly clock: Clock;
  /** Access to the ring. Undefined on a standalone node, until that node is converted to a ring member. */
  readonly ringHost: RingAccess | undefined;
  /** The command table, in which the commands that scripts call are looked up. */
  readonly table: { findByText(name: string): Command | undefined };
  readonly scripts: ScriptingState;
  readonly stats: CommandStatsObserver;
  readonly scanCursors: ScanCursors;
  /** The number of batches that were rejected so far because the disk was full. */
  readonly refusedBatches: number;
  /** Returns a random number in [0, 1). */
  random(): number;
  onQueued(command: Command, call: Call): void;
  /** Reports a command that a script has run. Its time counts as the script's. */
  onScriptCommand(command: Command, call: Call): void;
  /** Reports an ACL denial. `object` is the command, key or database to which access was denied. */
  onDenied(session: Session, reason: PermissionDenial['reason'], object: string, command: string): void;
}

/** Collects command statistics. `ranQueued` and `rejected` are called after the reply has been written. */
export interface CommandStatsObserver {
  keyspaceHits: number;
  keyspaceMisses: number;
  /** Counts a command of a transaction, which began at the monotonic time `beganMs`. */
  ranQueued(command: Command, call: Call, beganMs: number): void;
  rejected(command: Command | undefined, call: Call): void;
}

/** How a command came to run on this node. A derived call inherits all of it. */
class CallOrigin {
  /** Whether another node forwarded the command to this one, the leader of its keys. */
  isForwarded = false;
  /** Whether the application that embeds this node has called the command. It then does not wait for memory. */
  isEmbedded = false;
  /** The partition to which a forwarded command, or a script on the fast path, was routed. */
  partition = 0;
  /** Present if a forwarded command or transaction runs scripts. */
  scriptContext: ForwardedScriptContext | undefined;
  /** The id of the forwarded request that runs those scripts. It tells client-side caching whose reads they are. */
  scriptRequest: RequestId | undefined;
  /**
   * The ring position of a script's first key, while the script runs on the fast path: at the leader, directly on its
   * client's connection. Undefined otherwise.
   */
  localScriptAt: number | undefined;
  /** Present if the command runs across slots, on these records. */
  crossSlot: AcquiredRecords | undefined;
  /** Present with `crossSlot`. Counts a script's call, and returns false if an abandoned run has reported it. */
  scriptCalls: { isNew(): boolean; savepoint(): () => void } | undefined;
  /** Whether a blocking command runs again after its client has waited. */
  isWoken = false;
  /**
   * The monotonic time by which leaders must answer if this command is forwarded. Default: the ring's request timeout.
   */
  deadlineMs: number | undefined;
}

/** How a command whose work is a generator runs (`slicing/sliced.ts`). */
interface SlicingMode {
  /** Whether the command may be abandoned with a `Restart`, along with its transaction or script. */
  mayRunLong: boolean;
  /** Present while a command is started in slices. It receives the command's generator. */
  deferSteps: ((steps: Generator<void, void, void>) => void) | undefined;
  /** Present in a script that runs in slices, where a command cannot pause. It throws to abandon that attempt. */
  restartInWorker: (() => never) | undefined;
}

/** What the queued commands of a running transaction share. */
interface TransactionMode {
  /** False if the transaction cannot be abandoned and run again, because it has commands such as CONFIG SET. */
  readonly isRepeatable: boolean;
  /** The steps of its scripts on the main thread so far. Together they have the limit of a single script. */
  scriptSteps: number;
  /** The last result of `Keyspace.dropReplacedWrites`. */
  keptBytes: number;
  /** The slot to which a sharded database confines its scripts. Undefined if it has none. */
  readonly scriptSlot: number | undefined;
  /** Whether a sharded database could run it across slots. */
  readonly canCrossSlots: boolean;
}

const NO_BYTES = new Uint8Array(0);

const INT32 = { min: -(2 ** 31), max: 2 ** 31 - 1 };

export class Call<Server extends ServicesForCommands = ServicesForCommands> {
  readonly server: Server;
  readonly node: TorcNode;
  readonly session: Session;
  readonly reply: ReplyBuffer;
  /** Scratch objects for the result of a read and the input of a write. */
  readonly view: KeyReadResultView = new KeyReadResultView();
  readonly next: ValueVersionToWrite = new ValueVersionToWrite();
  keyspace: Keyspace;
  /** Argument 0 is the command name. */
  args: CommandArgs;
  db: number;
  /** The offset of this command's reply in `reply`. */
  replyBegin = 0;
  /** The number of the storage write batch that must be committed before the reply is sent; 0 for none. */
  waitBatch = 0;
  /** Whether the reply must wait only until the open batch, which has the command's hint, is on the local disk. */
  wroteHint = false;
  /** The result of `Command.begin`. */
  result: unknown;
  /** The last exception that a command threw and that was converted to an error reply. */
  failure: unknown;
  /** Whether a forwarded command has written a tombstone for a missing key, which `replyIfChanged` does not cover. */
  deletedMissingKey = false;
  readonly origin: CallOrigin = new CallOrigin();
  readonly slicing: SlicingMode = { mayRunLong: true, deferSteps: undefined, restartInWorker: undefined };
  /** Present if this call runs the queued commands of a transaction. */
  transaction: TransactionMode | undefined;
  /** The context in which a script's commands run. It is kept for the next script. */
  scriptCall: Call | undefined;
  /**
   * Values that were fetched from the keys' leaders before the command ran, by argument index. Commands declared with
   * `acrossSlots: 'values'` read these instead of local storage. A key of another type has no entry.
   */
  reads: ReadonlyMap<number, Uint8Array | undefined> | undefined;
  /**
   * A callback that writes the reply, set by a command whose reply lists the replicas that have its write. It is called
   * once the numeric ids of those nodes (`actors`) are known.
   */
  heldBy: ((reply: ReplyBuffer, actors: readonly number[]) => void) | undefined;

  constructor(server: Server, session: Session, args: CommandArgs) {
    this.server = server;
    this.node = server.node;
    this.session = session;
    this.reply = session.reply;
    this.keyspace = server.node.keyspace;
    this.args = args;
    this.db = session.db;
  }

  get ringHost(): Server['ringHost'] {
    return this.server.ringHost;
  }

  /** Whether one node runs all commands of the database. */
  isUnsharded(db: number): boolean {
    if (this.ringHost === undefined) return true;
    const partition = this.ringHost.leaders.partitionAt(db, 0);
    return partition !== undefined && isUnsharded(partition);
  }

  /** Prepares for the next command, whose arguments are in `args`. */
  begin(): void {
    this.db = this.session.db;
    this.replyBegin = this.reply.end;
    this.waitBatch = 0;
    this.wroteHint = false;
  }

  /** Drops the references to the last large value. A waiting or idle connection would otherwise keep it in memory. */
  forgetLargeValues(): void {
    const { next, view } = this;
    if (view.bytes.length > LARGE_BUFFER_BYTES) {
      view.bytes = NO_BYTES;
      view.words = undefined;
    }
    if (next.bytes.length > LARGE_BUFFER_BYTES) next.bytes = NO_BYTES;
  }

  /** Makes this call work on behalf of `outer`. The values are copied, because `outer` is reused for other commands. */
  inherit(outer: Call): void {
    this.keyspace = outer.keyspace;
    Object.assign(this.origin, outer.origin);
  }

  /** Creates the context for a nested command, such as a queued command that EXEC runs. It shares the session. */
  nested(args: CommandArgs, db: number): Call<Server> {
    const call = new Call(this.server, this.session, args);
    call.inherit(this);
    call.slicing.mayRunLong = false;
    call.db = db;
    call.replyBegin = this.reply.end;
    return call;
  }

  /**
   * Creates a context in which the command continues in later event-loop turns. It has its own session and reply
   * buffer, because other commands use this call's meanwhile.
   */
  detached(args: CommandArgs): Call<Server> {
    const { account, address, id, name, needsAclCheck } = this.session;
    const session = new Session(new ReplyBuffer(this.node.limits.replyBytes), id, address);
    session.reply.protocol = this.reply.protocol;
    session.db = this.db;
    session.name = name;
    session.account = account;
    session.needsAclCheck = needsAclCheck;
    session.isLivePage = this.session.isLivePage;
    const call = new Call(this.server, session, args);
    call.inherit(this);
    return call;
  }

  /** Delays the reply until every write that this node has made so far, for any client, is committed. */
  waitForAll(): void {
    const { openBatch, openBytes } = this.node.engine;
    this.waitBatch = openBytes > 0 ? openBatch : Math.max(this.waitBatch, openBatch - 1);
  }

  /** Returns a copy of an argument. */
  copy(arg: number): Uint8Array {
    return copyToSlab(this.args.bytes, this.args.starts[arg] as number, this.args.ends[arg] as number);
  }

  text(arg: number, maxBytes?: number): string {
    return printableArg(this.args, arg, maxBytes);
  }

  isWord(arg: number, lowerCase: string): boolean {
    return isKeywordArg(this.args, arg, lowerCase);
  }

  /** Parses an argument as a safe integer: digits with an optional minus, no spaces and no leading zeros. */
  integer(arg: number): number | undefined {
    const value = Number(this.int64(arg));
    return Number.isSafeInteger(value) ? value : undefined;
  }

  int64(arg: number): Int64 | undefined {
    return parseInt64Arg(this.args, arg);
  }

  /** Parses an argument as a database index. A string result is one of Redis's three error replies. */
  database(arg: number): number | string {
    const db = this.int64(arg);
    if (db === undefined) return NOT_AN_INTEGER;
    if (db < INT32.min || db > INT32.max) {
      return `ERR value is out of range, value must between ${INT32.min} and ${INT32.max}`;
    }
    return this.node.buckets.find((bucket) => bucket.db === db)?.db ?? 'ERR DB index is out of range';
  }
}
