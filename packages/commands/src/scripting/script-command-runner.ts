/**
 * Runs the commands that one script calls. They run in a session of their own, so that the script cannot change its
 * caller's connection, and on the caller's write set.
 *
 * An error that Redis reports too goes to the script. Any other failure ends the script, even inside `pcall`, and all
 * its writes are dropped (`failsOnlyItsCommand`).
 */
import { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import { Restart } from '@torc/node/scheduling/restart';
import { checkAndLogDenial } from '../acl/access-check.ts';
import { CommandPermissions } from '../acl/command-permissions.ts';
import type { AclUserWithRights, PermissionDenial } from '../acl/rights.ts';
import { Call } from '../call.ts';
import type { Command } from '../command.ts';
import { arityFits, subcommandOf } from '../dispatch.ts';
import { TorcLimitError, isUnsupportedRedisCommand } from '../errors.ts';
import { keyLockBlockingCommandWrites, conflictingFlushLock } from '../locked-keys.ts';
import { requireWithinPublishLimit } from '../pubsub/publish.ts';
import { ScriptTrial } from '../cross-slot/script-trial.ts';
import { supportsCrossSlotCommands } from '../cross-slot/support.ts';
import { requireForwardedReplySizeLimit } from '../routing/forwarded-reply.ts';
import { routeWithAllKeys } from '../routing/multi-slot-route.ts';
import { ScriptCrossSlotTracker } from '../routing/multi-slot-use.ts';
import { type ScriptAllowedKeyScope, scriptAllowedKeyScopeOf } from '../routing/script-allowed-key-scope.ts';
import { runNestedCommand } from '../run-command.ts';
import { Session } from '../session.ts';
import { keyArguments } from '../table/keys.ts';
import type { ResolvedScript } from './invocation.ts';
import type { ScriptCommandRequest } from './lua/bridge.ts';
import { ScriptArgs } from './script-args.ts';

const DENIALS: Readonly<Record<PermissionDenial['reason'], string>> = {
  command: "can't run this command or subcommand",
  key: "can't access at least one of the keys mentioned in the command arguments",
  channel: "can't publish to the channel mentioned in the command",
  database: "can't access this database",
};

const UNKNOWN_COMMAND = 'Unknown Redis command called from script';
const NOT_ALLOWED = 'This Redis command is not allowed from script';

const NO_WORDS: readonly string[] = [];

/** The error reply for a script that has exceeded a limit. */
export function scriptLimitExceededError(problem: string): TorcLimitError {
  return new TorcLimitError(`ERR ${problem}; the script was stopped, and nothing was written`);
}

/** Whether a command is synchronous, and changes nothing but keys. A transaction of such commands can be repeated. */
export function isCommandSafeToRerun(call: Call, command: Command): boolean {
  if (command.script !== undefined || command.blocking !== undefined || command.coversDatabase === true) return true;
  // A long run has its own session, of which only the selected database is kept. WAIT reads the client's session.
  if ((command.needsConnection === true && command.selects === undefined) || command.name === 'wait') return false;
  return command.runsInScripts && !needsAllKeys(call, command);
}

export class ScriptCommandRunner {
  /** The context in which the commands run. */
  readonly call: Call;
  /** Holds the reply of the last command. */
  readonly reply: ReplyBuffer;
  /** Present across slots. */
  readonly trial: ScriptTrial | undefined;
  isLongRun = false;
  readonly #outer: Call;
  readonly #scope: ScriptAllowedKeyScope | undefined;
  readonly #use: ScriptCrossSlotTracker | undefined;
  readonly #isReadOnly: boolean;
  /** The size of the writes that earlier commands of the script's transaction have buffered. */
  readonly #earlierBytes: number;
  /** The same without the replaced writes. */
  readonly #earlierChangedBytes: number;
  readonly #savepoint: number;
  /** The last result of `Keyspace.dropReplacedWrites`. */
  #keptBytes = 0;

  /** `outer` is the call of the script itself. */
  constructor(outer: Call, script: ResolvedScript) {
    const call = (outer.scriptCall ??= newScriptCall(outer));
    const { session } = call;
    call.inherit(outer);
    session.db = outer.db;
    session.allowsOom = script.allowsOom === true;
    session.account = scriptAclAccountOf(outer);
    this.reply = call.reply;
    this.#outer = outer;
    this.call = call;
    this.trial = call.origin.crossSlot && new ScriptTrial(call, call.origin.crossSlot);
    this.#scope = scriptAllowedKeyScopeOf(outer);
    this.#use = ScriptCrossSlotTracker.of(outer, script);
    this.#isReadOnly = script.isReadOnly;
    this.#earlierBytes = outer.keyspace.pendingBytes;
    this.#earlierChangedBytes = outer.keyspace.changedBytes;
    this.#savepoint = outer.keyspace.savepoint;
  }

  /** Serves a request without pausing, and leaves its reply in `reply`. */
  serve(request: ScriptCommandRequest): void {
    const command = this.begin(request);
    if (command === undefined) return;
    if (this.trial === undefined) runNestedCommand(this.call, command);
    else this.trial.run(command);
    this.end(command);
  }

  /**
   * Returns the command of a request. The caller must run it on `call`, and then call `end`. Returns `undefined` if the
   * reply is in `reply` already. Throws a `TorcLimitError` or a `Restart`.
   */
  begin({ kind, words, protocol }: ScriptCommandRequest): Command | undefined {
    const { call } = this;
    const { reply, server } = call;
    this.trial?.beforeCommand();
    reply.end = 0;
    reply.protocol = protocol;
    const args = call.args as ScriptArgs;
    args.set(words);
    call.begin();
    const base = server.table.findByText(words[0] as string);
    const command = base?.subcommands === undefined || args.count < 2 ? base : subcommandOf(call, base);
    if (kind === 'check') {
      this.#check(command);
      return undefined;
    }
    if (command === undefined && isUnsupportedRedisCommand(call.text(0).toLowerCase())) {
      throw scriptLimitExceededError(UNKNOWN_COMMAND);
    }
    const refusal = command === undefined ? UNKNOWN_COMMAND : this.#refusal(command);
    if (command === undefined || refusal !== undefined) {
      reply.error(`ERR ${refusal}`);
      return undefined;
    }
    this.#admit(command);
    return command;
  }

  /** Throws a `TorcLimitError` if the script has written too much. */
  end(command: Command): void {
    const { call } = this;
    if (command.writes) this.#requireWithinWriteLimit();
    if (this.trial?.hasBegun === true) return;
    this.trial?.keepSample(command);
    const writtenBytes = command.writes ? call.keyspace.pendingBytes - this.#earlierBytes : 0;
    // The difference is negative if the script shrinks a collection that its transaction has already changed.
    if (writtenBytes !== 0) call.session.allowsOom = true;
    if (call.waitBatch > this.#outer.waitBatch) this.#outer.waitBatch = call.waitBatch;
    if (call.origin.scriptCalls?.isNew() !== false) call.server.onScriptCommand(command, call);
    if (command.isRead && call.node.keyChanges.isActive) reportReadKeys(call, command);
  }

  /**
   * Passes the script's messages and keyspace events to its caller, whose reply must be written already. Throws if the
   * two are too large to deliver, or if the run was a trial.
   */
  finish(): void {
    const outer = this.#outer;
    const { outbox } = this.call.session;
    outer.origin.crossSlot?.requireRequested();
    if (outbox.size > 0) {
      requireWithinPublishLimit(outer, outer.session.outbox.messageBytes + outbox.messageBytes);
      outbox.copyTo(outer.session.outbox);
    }
    requireForwardedReplySizeLimit(outer);
  }

  /** Releases what the script has left in the reused session. */
  close(): void {
    this.call.session.outbox.truncate(0);
    this.call.forgetLargeValues();
    (this.call.args as ScriptArgs).set(NO_WORDS);
    this.reply.discard(this.reply.end, false);
  }

  /**
   * Only the last write of each key counts towards the limit. Earlier writes that cannot be dropped, such as edited
   * heads of collections, still take memory, so a second, higher limit includes them.
   */
  #requireWithinWriteLimit(): void {
    const { keyspace, node } = this.call;
    const { changeBytes } = node.limits;
    this.#keptBytes = keyspace.dropReplacedWrites(this.#savepoint, this.#keptBytes);
    if (
      keyspace.changedBytes - this.#earlierChangedBytes > changeBytes ||
      keyspace.pendingBytes - this.#earlierBytes > changeBytes + node.limits.pageDraftBytes
    )
      throw scriptLimitExceededError(`the script wrote more than ${changeBytes} bytes`);
  }

  #check(command: Command | undefined): void {
    const { args, db, reply, session } = this.call;
    if (command === undefined) return reply.error('ERR Invalid command passed to redis.acl_check_cmd()');
    const isDenied = session.account?.rights.denial(new CommandPermissions(command, args, db)) !== undefined;
    reply.integer(isDenied ? 0 : 1);
  }

  #refusal(command: Command): string | undefined {
    const { call } = this;
    if (!arityFits(command, call.args.count)) return 'Wrong number of args calling Redis command from script';
    if (!command.runsInScripts) {
      if (command.flags.includes('noscript')) return NOT_ALLOWED;
      throw scriptLimitExceededError(NOT_ALLOWED);
    }
    const denial = call.session.account && checkAndLogDenial(call, call.session.account, command, call.db);
    if (denial !== undefined) return `The user executing the script ${DENIALS[denial.reason]}`;
    const hasEffects = command.writes || command.publishes === true;
    if (hasEffects && this.#isReadOnly) return 'Write commands are not allowed from read-only scripts.';
    return undefined;
  }

  #admit(command: Command): void {
    const { call } = this;
    const listsLocalKeys =
      command.coversDatabase === true && call.origin.crossSlot === undefined && call.isUnsharded(call.db);
    if (needsAllKeys(call, command) && !listsLocalKeys) this.#requireRingScan(command);
    this.#scope?.require(call, command);
    if (this.trial?.hasBegun !== true) this.#use?.add(call, command);
    const mayWait = call.node.keyLocks.any && this.#outer.transaction?.isRepeatable !== false;
    const lock = mayWait ? (conflictingFlushLock(call) ?? keyLockBlockingCommandWrites(call, command)) : undefined;
    if (lock !== undefined) throw new Restart({ kind: 'key-lock', lock });
  }

  /** A scan of the ring takes many turns, so only a long script can wait for it. */
  #requireRingScan(command: Command): void {
    const { call } = this;
    const mayWait = this.isLongRun || call.slicing.mayRunLong;
    if (routeWithAllKeys(command, 'script') === 'refused' || !mayWait || !supportsCrossSlotCommands(call, call.db)) {
      throw scriptLimitExceededError(
        `a script cannot run '${command.name}' here, because that command covers all keys or all nodes: run it in the client`,
      );
    }
    if (call.origin.crossSlot === undefined) throw new Restart({ kind: 'cross-slot' });
    call.origin.crossSlot.requireRequested();
    if (!this.isLongRun) throw new Restart({ kind: 'long-run' });
    call.slicing.restartInWorker?.();
  }
}

/** Returns the account whose rules apply to a script, or `undefined` if its caller may do everything. */
export function scriptAclAccountOf({ origin, server, session }: Call): AclUserWithRights | undefined {
  const { scriptContext } = origin;
  if (scriptContext === undefined) return session.needsAclCheck ? session.account : undefined;
  return scriptContext.user === '' ? undefined : server.scripts.callers.decode(scriptContext.user);
}

/** Reports a script's reads for client-side caching. Its declared keys are not enough, because it may read others. */
function reportReadKeys({ args, node, origin, session }: Call, command: Command): void {
  for (const arg of keyArguments(command, args)) {
    const key = { bytes: args.bytes, start: args.starts[arg] as number, end: args.ends[arg] as number };
    node.keyChanges.readByScript(key, origin.scriptRequest ?? session.id);
  }
}

function newScriptCall({ server, session: { id } }: Call): Call {
  const session = new Session(new ReplyBuffer(server.node.limits.replyBytes), id, () => 'lua');
  session.isScript = true;
  return new Call(server, session, new ScriptArgs());
}

/** Whether the command takes several event-loop turns, or involves other nodes. */
function needsAllKeys(call: Call, { begin, mayQueue, onRing }: Command): boolean {
  return (begin !== undefined && mayQueue?.(call) !== true) || (onRing !== undefined && call.ringHost !== undefined);
}
