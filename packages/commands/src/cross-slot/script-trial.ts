/**
 * Lets a script across slots continue past a missing record, so that its other missing records are fetched in the same
 * round. From that point the run is a *trial*, and its commands may get made-up replies.
 *
 * 1. A trial always ends with `RECORDS_MISSING`, whether the script returns or fails. Its writes, messages and reply
 *    are dropped, and its commands are neither counted nor logged.
 * 2. A script may loop on made-up data, so a trial ends as soon as it stops finding missing records.
 */
import { ResourceLimitError } from '@torc/lua/runtime/errors';
import { isRestartFor, RECORDS_MISSING, Restart } from '@torc/node/scheduling/restart';
import type { AcquiredRecords } from '@torc/ring/transactions/acquired-records';
import type { Call } from '../call.ts';
import type { Command } from '../command.ts';
import { errorReplyOfException } from '../errors.ts';
import { runNestedCommand } from '../run-command.ts';

/** Maximum restarts for missing records before a command becomes a long run, or a script moves to a worker. */
export const MAX_RESTARTS = 16;

/** The work that a trial may do without finding a missing record. A command is one unit. */
const MAX_FRUITLESS_UNITS = 256;
const CHECKPOINT_UNITS = 16;

/**
 * At first, missing keys count as absent. A script that needs more fetches than this probably loops over keys, and may
 * fail on an absent one. A command then gets a *sample*: the last real reply to a command of the same name.
 */
const FETCHES_WITHOUT_SAMPLES = 3;
const MAX_SAMPLE_BYTES: number = 64 * 1024;

export class ScriptTrial {
  readonly #call: Call;
  readonly #records: AcquiredRecords;
  readonly #samples = new Map<Command, Uint8Array>();
  #fruitlessUnits = 0;
  #missingCount = 0;
  #keyMisses: number;

  /** `call` is the context of the script's commands. */
  constructor(call: Call, records: AcquiredRecords) {
    this.#call = call;
    this.#records = records;
    this.#keyMisses = records.keyMisses;
  }

  get hasBegun(): boolean {
    return this.#records.isTrial;
  }

  /** Runs a command whose keys have been requested, or makes up its reply. */
  run(command: Command): void {
    const records = this.#records;
    records.transaction.requireOpen();
    if (this.tryMakeUpReply(command)) return;
    try {
      runNestedCommand(this.#call, command);
    } catch (error) {
      if (!isRestartFor(error, 'records') || !this.#replyWithSample(command)) throw error;
    }
    records.beginTrialIfMissing();
  }

  /** Begins the trial if a record is missing. Returns true if the command has got a reply without running. */
  tryMakeUpReply(command: Command): boolean {
    this.#records.beginTrialIfMissing();
    return this.#records.keyMisses > this.#keyMisses && this.#replyWithSample(command);
  }

  /** Call before the keys of each command are requested. */
  beforeCommand(): void {
    this.#keyMisses = this.#records.keyMisses;
    this.#spend(1);
  }

  /** Call after a command that has run on real data. */
  keepSample(command: Command): void {
    const { bytes, end } = this.#call.reply;
    if (this.#records.fetchCount > FETCHES_WITHOUT_SAMPLES && end <= MAX_SAMPLE_BYTES)
      this.#samples.set(command, new Uint8Array(bytes.subarray(0, end)));
  }

  checkpoint(): void {
    this.#spend(CHECKPOINT_UNITS);
  }

  #replyWithSample(command: Command): boolean {
    const sample = this.#samples.get(command);
    if (sample === undefined) return false;
    this.#call.reply.end = 0;
    this.#call.reply.raw(sample);
    return true;
  }

  #spend(units: number): void {
    const { isTrial, missingCount } = this.#records;
    if (!isTrial) return;
    this.#fruitlessUnits = missingCount > this.#missingCount ? 0 : this.#fruitlessUnits + units;
    this.#missingCount = missingCount;
    if (this.#fruitlessUnits > MAX_FRUITLESS_UNITS) throw RECORDS_MISSING;
  }
}

/** Whether a script that has thrown must run again after a fetch. Made-up data can cause any failure. */
export function needsRecords({ origin }: Call, error: unknown): boolean {
  if (origin.crossSlot?.isTrial !== true) return isRestartFor(error, 'records');
  return error instanceof Restart || error instanceof ResourceLimitError || errorReplyOfException(error) !== undefined;
}
