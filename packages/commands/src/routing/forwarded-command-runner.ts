/**
 * Runs the commands that other nodes forward: as the leader, or on local replicas and hints if there is no leader. They
 * go through `dispatch` and `execute` like a client's commands, in a session without a connection.
 */
import type { ByteRange } from '@torc/base/byte-range';
import { asciiBytes } from '@torc/base/bytes';
import { CodecError } from '@torc/base/errors';
import type { WaitCondition } from '@torc/node/blocking/waiters';
import type { CommandResult, CommandRunner, RouterApi, RequestId } from '@torc/ring/request';
import type { Keyspace } from '@torc/node/store/keyspace';
import type { CrossSlotCommand } from '@torc/ring/transactions/cross-slot-command';
import type { EngineKey } from '@torc/storage/key';
import { runInBackground } from '@torc/storage/background-errors';
import type { ScriptSubcommand } from '@torc/wire/peer/script-messages';
import { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import { copyArgs } from '../args.ts';
import { waitConditionOf, isBlockingCommand } from '../blocking-specs/wait-condition.ts';
import { Call, type ServicesForCommands } from '../call.ts';
import type { WaitingCall } from '../command-waits.ts';
import type { Command } from '../command.ts';
import { CrossSlotCall } from '../cross-slot/cross-slot-call.ts';
import { arityFits, dispatch } from '../dispatch.ts';
import { execute } from '../execute.ts';
import { loadKeysFromDisk } from '../load-keys.ts';
import { Session } from '../session.ts';
import type { CommandTable } from '../table/command-table.ts';
import { commandKeys, commandKeysUpToLimit, declaredKeysOf } from '../table/keys.ts';
import { Transaction } from '../transaction.ts';
import { forwardedReplyExcess } from './forwarded-reply.ts';
import {
  DecodedArgs,
  ForwardedCommandReader,
  REQUEST_KIND_BLOCKING_FIRST_TRY,
  encodeLeaderResult,
  encodeLeaderResultWithPubSub,
  REQUEST_KIND_TRANSACTION,
  REQUEST_KIND_BLOCKING_RETRY,
  REQUEST_KIND_REPLICA_READS,
} from './wire-format.ts';
import { appendBlockingRetryArgs } from './empty-attempt.ts';
import { recordReplicaReads, ReplicaReads } from './replica-reads.ts';
import { ScriptResendNeededError } from './script-context.ts';
import { unroutableError } from './shared-hash-range.ts';

/** Maximum number of a command's keys that are loaded in advance. */
const MAX_PRELOADED_KEYS = 16;

export class ForwardedCommandRunner implements CommandRunner {
  readonly #server: ServicesForCommands;
  readonly #table: CommandTable;
  readonly #args = new DecodedArgs();
  readonly #skipsLayoutCheck: boolean;
  readonly #dropsLongReplies: boolean;
  /** The session in which the conditions of waiters are evaluated. It never gets a reply. */
  readonly #waitersSession = new Session(new ReplyBuffer());
  readonly #call: Call;
  /** The kind of the body that was decoded last. */
  #kind = 0;
  /** Whether that body has a command that opens collections. */
  #opensCollections = false;

  constructor(server: ServicesForCommands, table: CommandTable) {
    this.#server = server;
    this.#table = table;
    this.#skipsLayoutCheck = server.node.probe.planted('leader-ignores-database-layout');
    this.#dropsLongReplies = server.node.probe.planted('long-reply-not-kept');
    this.#call = new Call(server, new Session(new ReplyBuffer()), this.#args);
    this.#call.origin.isForwarded = true;
    server.node.evictor.reportRead = new ReplicaReads(server).add;
  }

  preload(body: Uint8Array): void {
    const command = this.#decode(body);
    if (command === undefined) return;
    const keys = commandKeysUpToLimit(command, this.#call, MAX_PRELOADED_KEYS);
    void runInBackground(
      this.#server.clock,
      loadKeysFromDisk(this.#call, [], () => keys),
    );
  }

  hintableKeys(body: Uint8Array): readonly EngineKey[] | undefined {
    const command = this.#decode(body);
    return command?.isHintable(this.#args) === true ? commandKeys(command, this.#call) : undefined;
  }

  declaredKeys(body: Uint8Array): ReturnType<CommandRunner['declaredKeys']> {
    const command = this.#decode(body);
    return command && declaredKeysOf(command, this.#call);
  }

  isHintable(body: Uint8Array): boolean {
    return this.#decode(body)?.isHintable(this.#args) === true;
  }

  interestOf(body: Uint8Array): WaitCondition {
    // The arguments are kept, and `body` is a part of a larger message.
    const reader = new ForwardedCommandReader(body.slice());
    const args = new DecodedArgs();
    const call = new Call(this.#server, this.#waitersSession, args);
    call.db = reader.varint();
    reader.args(args);
    const command = this.#table.find(args.bytes, args.starts[0] as number, args.ends[0] as number);
    if (command === undefined || !isBlockingCommand(command) || !arityFits(command, args.count)) {
      throw new CodecError('a waiter must have a blocking command');
    }
    return waitConditionOf(call, command);
  }

  crossSlotCommand(body: Uint8Array, partition: number, id: RequestId): CrossSlotCommand | undefined {
    const { clock, ringHost } = this.#server;
    const command = this.#decode(body);
    if (command === undefined || ringHost === undefined) return undefined;
    const call = this.#call.detached(copyArgs(this.#args));
    call.session.transaction = this.#call.session.transaction;
    call.origin.partition = partition;
    call.origin.scriptRequest = id;
    const beganMs = clock.monotonicMs();
    const crossSlotCall = new CrossSlotCall(call, command, () => {
      writeResend(call, command);
      return encodeResult(call, Math.round((clock.monotonicMs() - beganMs) * 1000)).view();
    });
    return ringHost.leaders.admits(partition, crossSlotCall.db) ? crossSlotCall : undefined;
  }

  manageScripts(action: ScriptSubcommand, source: Uint8Array): boolean {
    return this.#server.scripts.manage(action, source);
  }

  run(
    body: Uint8Array,
    partition: number,
    beganMs: number,
    keyspace: Keyspace = this.#server.node.keyspace,
    waiting?: WaitingCall,
  ): ReturnType<CommandRunner['run']> {
    const { clock } = this.#server;
    const call = this.#call;
    const { reply } = call;
    call.keyspace = keyspace;
    call.heldBy = undefined;
    call.failure = undefined;
    call.deletedMissingKey = false;
    call.origin.partition = partition;
    const command = this.#decode(body);
    if (this.#kind === REQUEST_KIND_REPLICA_READS && reply.end === 0) recordReplicaReads(call);
    const isAdmitted = command !== undefined && this.#admits(partition, command);
    if (typeof isAdmitted !== 'boolean') return this.#waitForPause(isAdmitted, waiting);
    if (waiting?.step?.kind === 'return') return waiting.step.result;
    const stillWaiting = isAdmitted ? execute(call, command, waiting) : undefined;
    call.forgetLargeValues();
    if (stillWaiting !== undefined) return stillWaiting;
    if (isAdmitted && this.#kind === REQUEST_KIND_BLOCKING_FIRST_TRY) appendBlockingRetryArgs(call, command);
    const { outbox } = call.session;
    const ranScript = call.origin.scriptContext !== undefined;
    const wantsResend = ranScript && writeResend(call, command);
    const isUsual = outbox.size === 0 && !call.deletedMissingKey;
    const endedMs = clock.monotonicMs();
    const tookUs = Math.max(0, Math.round((endedMs - beganMs + (waiting?.workedMs ?? 0)) * 1000));
    return {
      reply: encodeResult(call, tookUs),
      endedMs,
      pendingBatch: call.waitBatch,
      isReplyDerivable: isUsual && command?.writes === true && command.replyIfChanged(this.#args) !== undefined,
      ranScript,
      wantsResend,
      keepsLongReply: ranScript || (this.#opensCollections && !this.#dropsLongReplies),
      heldBy: call.heldBy && laterReply(call.heldBy, reply.protocol, tookUs),
    };
  }

  /**
   * Checks that the command was routed by the current layout of each database that it uses. Otherwise writes an error
   * reply. The sender's topology may be outdated, or the layout may have changed while the command was in transit.
   *
   * While the database is paused, the sender may be ahead instead, and already know of the switch. A leader then
   * returns a promise for the end of the pause.
   */
  #admits(partition: number, command: Command): boolean | Promise<void> {
    const call = this.#call;
    const leaders = this.#server.ringHost?.leaders;
    if (leaders === undefined || this.#skipsLayoutCheck) return true;
    const db = misroutedDatabase(call, command, leaders, partition);
    if (db === undefined) return true;
    const pause = call.keyspace === this.#server.node.keyspace ? leaders.pauseOf(db) : undefined;
    if (pause === undefined) call.reply.error(unroutableError(leaders, db));
    return pause ?? false;
  }

  #waitForPause(pause: Promise<void>, waiting: WaitingCall = this.#server.node.scheduler.newCommand()): WaitingCall {
    const { step } = waiting;
    return waiting.wait({ reason: 'pause', next: step, until: pause.then(() => step) });
  }

  /** Decodes and dispatches a forwarded command. Returns `undefined` after an error reply, or for replica reads. */
  #decode(body: Uint8Array): Command | undefined {
    const call = this.#call;
    call.reply.end = 0;
    call.session.transaction = undefined;
    call.origin.scriptContext = undefined;
    call.begin();
    this.#opensCollections = false;
    try {
      const reader = new ForwardedCommandReader(body);
      call.reply.protocol = reader.protocol;
      call.session.isLivePage = reader.isLivePage;
      call.origin.scriptContext = reader.context;
      if (reader.context !== undefined) call.origin.scriptRequest = call.node.keyChanges.relay?.runningRequest;
      call.origin.isWoken = reader.kind === REQUEST_KIND_BLOCKING_RETRY;
      this.#kind = reader.kind;
      if (reader.kind === REQUEST_KIND_TRANSACTION) return this.#decodeTransaction(reader);
      if (reader.kind > REQUEST_KIND_REPLICA_READS) throw new CodecError('unknown kind of command');
      call.db = reader.varint();
      reader.args(this.#args);
    } catch (error) {
      if (!(error instanceof CodecError)) throw error;
      call.reply.error(`ERR malformed forwarded command: ${error.message}`);
      return undefined;
    }
    return this.#kind === REQUEST_KIND_REPLICA_READS ? undefined : this.#dispatch();
  }

  #dispatch(): Command | undefined {
    const command = dispatch(this.#call, this.#table);
    if (command?.opensCollections === true) this.#opensCollections = true;
    return command;
  }

  /** Rebuilds the client's transaction, and returns EXEC. */
  #decodeTransaction(reader: ForwardedCommandReader): Command | undefined {
    const transaction = new Transaction<Command>();
    transaction.isOpen = true;
    for (let left = reader.varint(); left > 0; left -= 1) transaction.watch(reader.watched());
    for (let left = reader.varint(); left > 0; left -= 1) {
      const db = reader.varint();
      reader.args(this.#args);
      const command = this.#dispatch();
      if (command === undefined) return undefined;
      transaction.enqueue(command, this.#args, db);
    }
    this.#call.session.transaction = transaction;
    return this.#table.findByName('exec');
  }
}

function encodeResult(call: Call, tookUs: number): ByteRange {
  const { reply, session } = call;
  // Only a read can fail here: a write with a large reply has checked it before its changes were applied.
  const excess = forwardedReplyExcess(call);
  if (excess !== undefined) {
    reply.end = 0;
    reply.error(`ERR ${excess.message}`);
  }
  if (session.outbox.size === 0) return encodeLeaderResult(reply, tookUs);
  const result = encodeLeaderResultWithPubSub(reply, tookUs, session.outbox.take());
  reply.discard(reply.end, false);
  return result;
}

/** If a script asks to be sent again, replaces its error reply with that request, and returns true. */
function writeResend({ failure, reply }: Call, command: Command | undefined): boolean {
  if (!(failure instanceof ScriptResendNeededError) || command?.script === undefined) return false;
  reply.end = 0;
  reply.raw(asciiBytes(failure.message));
  return true;
}

/** Returns a database of the command's keys that the partition does not admit, if there is one. */
function misroutedDatabase(call: Call, { places }: Command, leaders: RouterApi, partition: number): number | undefined {
  if (places === undefined) return leaders.admits(partition, call.db) ? undefined : call.db;
  for (const { bucket } of places(call)) if (!leaders.admits(partition, bucket)) return bucket;
  return undefined;
}

function laterReply(heldBy: NonNullable<Call['heldBy']>, protocol: 2 | 3, tookUs: number): CommandResult['heldBy'] {
  const later = new ReplyBuffer();
  later.protocol = protocol;
  return (actors) => {
    later.end = 0;
    heldBy(later, actors);
    return encodeLeaderResult(later, tookUs);
  };
}
