/**
 * Carries out what clients of any node asked for, on the records of this node, which leads the keys: the same row of the table, run as on a node that is
 * alone, in a session that no client has.
 *
 * A reply is followed by the time that the command took, so that the node that was asked counts it as if it had run there.
 */
import { copyBytes, readU32, writeU32 } from '@torc/base/bytes';
import { CodecError, DamageError, DiskError } from '@torc/base/errors';
import { cutBytes } from '@torc/base/slab';
import type { Keyspace } from '@torc/node/store/keyspace';
import type { CommandResult, CommandRunner } from '@torc/node/request';
import type { EngineKey } from '@torc/storage/key';
import { NeedsDisk } from '@torc/storage/read/needs-disk';
import { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import { commandKeys, hasSeveralKeys } from '../table/keys.ts';
import type { Command } from '../command.ts';
import { callCommand, dispatch } from '../dispatch.ts';
import type { ConnectionHost } from '@torc/server/resp/connection/connection-host';
import { Session } from '../session.ts';
import { Transaction } from '../transaction.ts';
import { BodyArgs, BodyReader, COMMAND, TRANSACTION } from './body.ts';
import { needsNoLeader, onlyReply } from './plain.ts';
import { writeVersions } from '../transactions/forward-watch.ts';

const TIME_BYTES = 4;

/** A reply has to fit into one message between nodes. Published in `docs/operating/limits.md`. */
const MOST_BYTES = 22 * 1024 * 1024;
const TOO_LONG = `a reply has at most ${MOST_BYTES} bytes: ask for less at once`;

/** A reply array that grew beyond this is let go. */
const KEEP_BYTES: number = 256 * 1024;

/** The part of the server that runs commands. */
type RunnerHost = Pick<ConnectionHost, 'node' | 'clock' | 'table' | 'info' | 'ringHost'>;

export class LedRunner implements CommandRunner {
  readonly #host: RunnerHost;
  readonly #args = new BodyArgs();
  #session: Session;
  /** Commands whose keys were loaded: what is missing after all they read in the turn. */
  readonly #loaded = new WeakSet<Uint8Array>();

  constructor(host: RunnerHost) {
    this.#host = host;
    this.#session = this.#newSession();
  }

  plainKeys(body: Uint8Array): readonly EngineKey[] | undefined {
    const session = this.#session;
    session.reply.end = 0;
    session.transaction = undefined;
    const command = this.#commandIn(body);
    return command !== undefined && needsNoLeader(command, session.args) ? commandKeys(command, session) : undefined;
  }

  run(body: Uint8Array, keyspace: Keyspace = this.#host.node.keyspace): CommandResult | Promise<void> {
    const { clock, node } = this.#host;
    const session = this.#session;
    const { reply } = session;
    const beganMs = clock.monotonicMs();
    reply.end = 0;
    session.keyspace = keyspace;
    session.replyBegin = 0;
    session.waitBatch = 0;
    session.heldBy = undefined;
    session.transaction = undefined;
    const command = this.#commandIn(body);
    if (command !== undefined) {
      const load = this.#perform(command, body);
      if (load !== undefined) return load;
    }
    if (reply.end > MOST_BYTES) {
      reply.end = 0;
      // Only a transaction can both write and answer so much.
      reply.error(command?.name === 'exec' ? `UNKNOWN the transaction ran, but ${TOO_LONG}` : `ERR ${TOO_LONG}`);
    }
    const tookUs = Math.max(0, Math.round((clock.monotonicMs() - beganMs) * 1000));
    const bytes = withTime(reply, tookUs);
    const pendingBatch = session.waitBatch > node.agreedBatch ? session.waitBatch : 0;
    const { heldBy } = this.#session;
    if (reply.bytes.length > KEEP_BYTES) this.#session = this.#newSession();
    const isForeseen = command?.writes === true && onlyReply(command, session.args) !== undefined;
    // Of a transaction it would be one reply of many.
    if (heldBy === undefined || command?.name === 'exec') return { reply: bytes, pendingBatch, isForeseen };
    const { protocol } = reply;
    const replyFor = (actors: readonly number[]): Uint8Array => {
      const later = new ReplyBuffer();
      later.protocol = protocol;
      heldBy(later, actors);
      return withTime(later, tookUs);
    };
    return { reply: bytes, pendingBatch, isForeseen, heldBy: replyFor };
  }

  /** What the body asks for; `undefined`: it has been answered. */
  #commandIn(body: Uint8Array): Command | undefined {
    const session = this.#session;
    try {
      const reader = new BodyReader(body);
      session.reply.protocol = reader.protocol;
      if (reader.what === TRANSACTION) return this.#transaction(reader);
      if (reader.what !== COMMAND) throw new CodecError('the command is of a kind that is not known here');
      session.db = reader.varint();
      reader.args(this.#args);
    } catch (error) {
      if (!(error instanceof CodecError)) throw error;
      session.reply.error(`ERR the leader did not take what the node that was asked sent: ${error.message}`);
      return undefined;
    }
    return dispatch(session, this.#host.table);
  }

  /** Queues what a client's MULTI had queued, for EXEC to run. */
  #transaction(reader: BodyReader): Command | undefined {
    const session = this.#session;
    const { table } = this.#host;
    const transaction = new Transaction();
    transaction.isOpen = true;
    for (let left = reader.varint(); left > 0; left -= 1) {
      const { key, ...version } = reader.watched();
      transaction.remember(key, () => version);
    }
    for (let left = reader.varint(); left > 0; left -= 1) {
      const db = reader.varint();
      reader.args(this.#args);
      const command = dispatch(session, table);
      if (command === undefined) return undefined;
      transaction.enqueue(command, this.#args, db);
    }
    session.transaction = transaction;
    return table.named('exec');
  }

  /** Runs the command; a promise when keys have to be loaded first. Then it has done nothing. */
  #perform(command: Command, body: Uint8Array): Promise<void> | undefined {
    const { node } = this.#host;
    const session = this.#session;
    const several = !node.isInMemory && hasSeveralKeys(command, session.args);
    const call = (): void => {
      callCommand(session, command, several);
      if (command.name === 'watch') writeVersions(session);
    };
    try {
      if (this.#loaded.has(body)) node.withLoaded(call);
      else call();
    } catch (error) {
      if (!(error instanceof NeedsDisk)) throw error;
      this.#loaded.add(body);
      // What cannot be read, the command meets itself, at the key that it is about.
      return node.load(commandKeys(command, session)).catch(requireReadFailure);
    }
    return undefined;
  }

  #newSession(): Session {
    const { info, node, ringHost } = this.#host;
    return new Session(0, node, this.#args, new ReplyBuffer(), info, ringHost);
  }
}

function requireReadFailure(error: unknown): void {
  if (!(error instanceof DamageError || error instanceof DiskError)) throw error;
}

function withTime({ bytes: written, end }: ReplyBuffer, tookUs: number): Uint8Array {
  const bytes = cutBytes(end + TIME_BYTES);
  copyBytes(written, 0, end, bytes, 0);
  writeU32(bytes, end, Math.min(tookUs, 0xffff_ffff));
  return bytes;
}

/** The reply as a client gets it, of what a leader answered. */
export function replyOf(result: Uint8Array): Uint8Array {
  return result.subarray(0, Math.max(0, result.length - TIME_BYTES));
}

/** How long the command took at the leader, in µs. */
export function tookUsOf(result: Uint8Array): number {
  return result.length < TIME_BYTES ? 0 : readU32(result, result.length - TIME_BYTES);
}
