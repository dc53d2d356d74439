/**
 * Finds the commands, transactions and scripts in an unsharded database that would fail or lose their atomicity if it
 * were sharded, and adds them to the node's record (`@torc/node/databases/multi-slot-usage-record`). It mirrors the
 * rules by which a ring routes them, and runs on the node that executes them.
 */
import { latin1Bytes, printableText } from '@torc/base/bytes';
import { keyLengthThroughHashTag, ringPositionOf, slotOf } from '@torc/base/position';
import type { MultiSlotUsageKind } from '@torc/node/databases/multi-slot-usage-record';
import type { CommandArgs } from '../args.ts';
import { isBlockingCommand, blockingTimeoutMsOf } from '../blocking-specs/wait-condition.ts';
import type { Call } from '../call.ts';
import type { Command } from '../command.ts';
import {
  FIRST_SCRIPT_KEY_ARG_INDEX,
  mayHaveSeveralKeys,
  keyArguments,
  MAX_KEYS_EXTRACTED_PER_COMMAND,
  singleKeyArgIndex,
} from '../table/keys.ts';
import type { Transaction } from '../transaction.ts';
import { isUnshardedDatabase } from './shared-hash-range.ts';

/** Keys are truncated to this length in a recorded example. */
const SHOWN_KEY_BYTES = 40;

interface RunningScript {
  readonly program: { readonly sha: string };
  readonly functionName?: string | undefined;
  readonly keyCount: number;
}

/** Call before a command runs. The commands of a script are examined by `ScriptCrossSlotTracker` instead. */
export function recordIfKeysSpanSlots(call: Call, command: Command): void {
  const { args, db, session } = call;
  if (session.isScript) return;
  if (command.runsQueue === true) return recordTransaction(call, session.transaction);
  // WATCH matters only as part of its transaction.
  if (command.skipsQueue === true || !mayHaveSeveralKeys(command, args) || singleKeyArgIndex(command, args) > 0) return;
  if (haveOneTagPrefix(command, args)) return;
  const isSplit = command.acrossSlots !== undefined || waitsForEachKey(command, args);
  const kind = isSplit ? 'loses-atomicity' : 'fails';
  if (!isWanted(call, db, kind)) return;
  const slots = new SlotComparison();
  slots.addKeys(command, args);
  if (slots.differing !== undefined) call.node.uses.note(db, kind, `${nameOf(command)} with ${slots.differing}`);
}

/** Records a pattern of SORT that may name keys of other slots. */
export function recordCrossSlotSortPattern({ db, node }: Call, pattern: string): void {
  if (node.uses.wants(db, 'fails')) node.uses.note(db, 'fails', `SORT with pattern ${quoted(latin1Bytes(pattern))}`);
}

/** Records a command on all keys that is part of a transaction or script. */
export function recordWholeDatabaseCommandUse(call: Call): void {
  const { db, node, session } = call;
  const name = call.text(0).toUpperCase();
  // A sharded database runs a queued DBSIZE after the rest of its transaction.
  const kind = name === 'DBSIZE' && !session.isScript ? 'loses-atomicity' : 'fails';
  node.uses.note(db, kind, `${name} in a ${session.isScript ? 'script' : 'transaction'}`);
}

/** Examines the commands of one script, whose keys must all be in one slot even if it has not declared them. */
export class ScriptCrossSlotTracker {
  readonly #script: RunningScript;
  /** Undefined until a script without declared keys uses its first key. */
  #slot: number | undefined;
  #isNoted = false;

  /** `call` is that of the script. Returns `undefined` if the script need not be examined. */
  static of(call: Call, script: RunningScript): ScriptCrossSlotTracker | undefined {
    return isWanted(call, call.db, 'fails') ? new ScriptCrossSlotTracker(call, script) : undefined;
  }

  private constructor({ args, transaction }: Call, script: RunningScript) {
    this.#script = script;
    if (script.keyCount > 0) this.#slot = slotAt(args, FIRST_SCRIPT_KEY_ARG_INDEX);
    // A transaction is routed before it runs, so its scripts cannot move to the slot of their first key.
    else if (transaction !== undefined) this.#slot = 0;
  }

  add(call: Call, command: Command): void {
    const { args } = call;
    const only = singleKeyArgIndex(command, args);
    if (only > 0) this.#addKey(call, command, only);
    else for (const arg of keyArguments(command, args)) this.#addKey(call, command, arg);
  }

  #addKey({ args, db, node }: Call, command: Command, arg: number): void {
    const slot = slotAt(args, arg);
    this.#slot ??= slot;
    if (slot === this.#slot || this.#isNoted) return;
    this.#isNoted = true;
    const key = quoted(args.bytes, args.starts[arg], args.ends[arg]);
    node.uses.note(db, 'fails', `${this.#name} calling ${nameOf(command)} on ${key} in another slot`);
  }

  /** A script's source is not shown, because programs may build values into it. */
  get #name(): string {
    const { functionName, program } = this.#script;
    return functionName === undefined ? `script ${program.sha}` : `function ${quoted(latin1Bytes(functionName))}`;
  }
}

function recordTransaction(call: Call, transaction: Transaction<Command> | undefined): void {
  if (transaction === undefined || !transaction.isOpen || transaction.hasFailed) return;
  const { queue, watched } = transaction;
  // Each command of a forwarded transaction has its own database.
  const db = watched[0]?.key.bucket ?? queue[0]?.db ?? selectedBy(call, transaction);
  if (!isWanted(call, db, 'fails') && !isWanted(call, db, 'loses-atomicity')) return;
  const inseparable = queue.find(({ args, command }) => command.keySpecs.length > 0 && !command.isSeparable(args));
  const fails = watched.length > 0 || inseparable !== undefined || call.ringHost?.multiOverSlots === 'refuse';
  const kind = fails ? 'fails' : 'loses-atomicity';
  if (!isWanted(call, db, kind)) return;
  const slots = new SlotComparison();
  for (const { key } of watched) if (!slots.isDone) slots.add(key.bytes, key.start, key.end);
  for (const { args, command } of queue) if (!slots.isDone) slots.addKeys(command, args);
  if (slots.differing === undefined) return;
  const cause = watched.length > 0 ? ' after WATCH' : inseparable ? ` of ${nameOf(inseparable.command)}` : '';
  call.node.uses.note(db, kind, `MULTI${cause} with ${slots.differing}`);
}

/** Returns the database of a transaction's first command with keys. */
function selectedBy(call: Call, { queue }: Transaction<Command>): number {
  let { db } = call;
  for (const { args, command } of queue) {
    if (command.keySpecs.length > 0) break;
    db = command.selects?.(call.nested(args, db)) ?? db;
  }
  return db;
}

function isWanted(call: Call, db: number, kind: MultiSlotUsageKind): boolean {
  return isUnshardedDatabase(call, db) && call.node.uses.wants(db, kind);
}

/**
 * Fast path that neither hashes nor allocates: whether all keys are equal up to the end of their hash tags, and so
 * share a slot. It matters because the rate limit skips only commands of a kind that has been recorded.
 */
function haveOneTagPrefix({ keySpecs }: Command, { bytes, starts, ends, count }: CommandArgs): boolean {
  const spec = keySpecs[0];
  if (spec === undefined || keySpecs.length > 1 || spec.find !== undefined || spec.countAt !== undefined) return false;
  const { first, last, step } = spec;
  const from = starts[first] as number;
  const length = keyLengthThroughHashTag(bytes, from, ends[first] as number);
  const lastArg = Math.min(
    last < 0 ? count + last : first + last,
    count - 1,
    first + (MAX_KEYS_EXTRACTED_PER_COMMAND - 1) * step,
  );
  for (let arg = first + step; arg <= lastArg; arg += step) {
    const start = starts[arg] as number;
    if ((ends[arg] as number) - start < length) return false;
    for (let at = 0; at < length; at += 1) if (bytes[start + at] !== bytes[from + at]) return false;
  }
  return length > 0;
}

function waitsForEachKey(command: Command, args: CommandArgs): boolean {
  return (
    isBlockingCommand(command) &&
    command.blocking.forKey !== undefined &&
    blockingTimeoutMsOf(command, args) !== undefined
  );
}

/** Looks for a key whose slot differs from that of the first key, among at most `MAX_KEYS_EXTRACTED_PER_COMMAND`. */
class SlotComparison {
  /** Names the two keys, once they are found. */
  differing: string | undefined;
  #first: { readonly bytes: Uint8Array; readonly start: number; readonly end: number } | undefined;
  #slot = 0;
  #count = 0;

  get isDone(): boolean {
    return this.differing !== undefined || this.#count >= MAX_KEYS_EXTRACTED_PER_COMMAND;
  }

  addKeys(command: Command, args: CommandArgs): void {
    for (const arg of keyArguments(command, args)) {
      if (this.isDone) return;
      this.add(args.bytes, args.starts[arg] as number, args.ends[arg] as number);
    }
  }

  add(bytes: Uint8Array, start: number, end: number): void {
    const slot = slotOf(ringPositionOf(bytes, start, end));
    const first = this.#first;
    this.#count += 1;
    if (first === undefined) {
      this.#first = { bytes, start, end };
      this.#slot = slot;
    } else if (slot !== this.#slot) {
      this.differing = `keys ${quoted(first.bytes, first.start, first.end)} and ${quoted(bytes, start, end)}`;
    }
  }
}

function slotAt({ bytes, starts, ends }: CommandArgs, arg: number): number {
  return slotOf(ringPositionOf(bytes, starts[arg] as number, ends[arg] as number));
}

function nameOf({ name }: Command): string {
  return name.toUpperCase().replace('|', ' ');
}

function quoted(bytes: Uint8Array, start = 0, end = bytes.length): string {
  const shownEnd = Math.min(end, start + SHOWN_KEY_BYTES);
  return `'${printableText(bytes, start, shownEnd)}${shownEnd < end ? '...' : ''}'`;
}
