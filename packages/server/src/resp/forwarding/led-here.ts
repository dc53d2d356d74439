/**
 * Commands that this node answers from its own records, on the client's connection as on a node that is alone: those of keys that it leads, and reads of keys
 * of which it has a copy, where the client takes what may be a little old.
 */
import { hasSeveralKeys } from '../table/command-keys.ts';
import type { Command } from '../command.ts';
import type { Session } from '../session.ts';
import { isLed } from './led-place.ts';

const NOWHERE = -1;

/** Levels of reads that any copy answers. */
const NEAREST: ReadonlySet<string | number> = new Set(['one', 'local_one', 1]);

export class LedHere {
  readonly #session: Session;
  /** Of the command that runs. */
  #partition: number = NOWHERE;
  /** It reads, and waits for nothing that is not committed yet. */
  #takesOld = false;
  /** A majority has to confirm the leader, should it change nothing. */
  #isConfirmed = false;

  constructor(session: Session) {
    this.#session = session;
  }

  /** Whether a command with one key runs here and now. */
  begins(command: Command): boolean {
    const session = this.#session;
    const { args, db, host, readLevel, writeLevel } = session;
    const leaders = host?.leaders;
    const first = command.keys[0];
    if (leaders === undefined || first === 0 || !isLed(session, command) || hasSeveralKeys(command, args)) return false;
    // Torc's own name levels of their own, and tell which nodes hold the record.
    if (command.name.startsWith('torc.')) return false;
    const takesOld = !command.writes && (session.readsCopies || (readLevel !== 'quorum' && NEAREST.has(readLevel)));
    // A majority has to confirm such a read in any case.
    if (!command.writes && !takesOld && readLevel !== 'quorum') return false;
    if (command.writes && writeLevel !== 'quorum' && writeLevel !== 'strict') return false;
    const position = session.keyspace.positionOf(
      db,
      args.bytes,
      args.starts[first] as number,
      args.ends[first] as number,
    );
    const partition = leaders.partitionAt(db, position);
    if (partition === undefined) return false;
    if (takesOld && leaders.hasCopy(partition) && !leaders.hasHints(partition)) {
      this.#takesOld = true;
      this.#partition = partition;
      return true;
    }
    if (!leaders.begins(partition)) return false;
    this.#partition = partition;
    this.#isConfirmed = command.writes && writeLevel === 'strict';
    if (command.writes) session.lastLedDb = db;
    return true;
  }

  /** What began has run. False: it has to go by way of a majority after all. It changed nothing, and its reply is taken back. */
  ran(): boolean {
    const partition = this.#partition;
    const tookOld = this.#takesOld;
    if (tookOld) this.#session.waitBatch = 0;
    this.#takesOld = false;
    if (partition === NOWHERE) return true;
    const { host, reply, replyBegin } = this.#session;
    this.#partition = NOWHERE;
    // A copy in which the read met damage is none any more.
    const stands = tookOld ? host?.leaders.hasCopy(partition) : host?.leaders.ran(partition, this.#isConfirmed);
    if (stands !== false) return true;
    reply.end = replyBegin;
    return false;
  }

  /** What began has to have something loaded first. */
  waits(): void {
    if (this.#partition !== NOWHERE && !this.#takesOld) this.#session.host?.leaders.waits();
    this.#takesOld = false;
    this.#partition = NOWHERE;
  }
}
