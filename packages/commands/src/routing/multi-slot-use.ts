/**
 * Finds the commands, transactions and scripts in an unsharded database that would fail, be slower or lose their
 * atomicity if it were sharded, and adds them to the node's record (`@torc/node/databases/multi-slot-usage-record`). It
 * mirrors the rules by which a ring routes them, and runs on the node that executes them.
 * `tests/simulated/sharding/verdicts.gate.test.ts` compares the two for every command.
 */
import { ByteRange } from '@torc/base/byte-range';
import { latin1Bytes } from '@torc/base/bytes';
import { keyLengthThroughHashTag, ringPositionOf, slotOf } from '@torc/base/position';
import type { CommandArgs } from '../args.ts';
import { isBlockingCommand, blockingTimeoutMsOf } from '../blocking-specs/wait-condition.ts';
import type { Call } from '../call.ts';
import type { Command } from '../command.ts';
import { worksOnAcquiredRecords } from '../cross-slot/support.ts';
import {
  FIRST_SCRIPT_KEY_ARG_INDEX,
  mayHaveSeveralKeys,
  keyArguments,
  MAX_KEYS_EXTRACTED_PER_COMMAND,
  singleKeyArgIndex,
} from '../table/keys.ts';
import type { Transaction } from '../transaction.ts';
import { isUnshardedDatabase } from './shared-hash-range.ts';
import { type KeyBytes, quoted, UseDescription } from './use-description.ts';
import { UseSize } from './use-size.ts';

/** Building a name for each call would cost more than counting the call. */
const DISPLAY_NAMES = new WeakMap<Command, string>();

/** Like the blocking commands, these use only a few elements of their collections. */
const ELEMENT_COMMANDS: ReadonlySet<string> = new Set(['lmove', 'rpoplpush', 'smove', 'lmpop', 'zmpop']);

interface RunningScript {
  readonly program: { readonly sha: string };
  readonly functionName?: string | undefined;
  readonly keyCount: number;
  readonly needsUnshardedDatabase?: boolean;
}

/**
 * Call before a command runs. `ScriptCrossSlotTracker` examines scripts, and EXEC covers its queued commands. Returns
 * the value of `Call.inputSize`.
 */
export function recordIfKeysSpanSlots(call: Call, command: Command): UseSize | undefined {
  if (command.script !== undefined || call.origin.crossSlot !== undefined) return undefined;
  const isNested = call.session.isScript || call.transaction !== undefined;
  if (command.runsQueue === true) {
    recordTransaction(call, call.session.transaction);
    return undefined;
  }
  const size = isNested ? call.origin.useSize : recordCommand(call, command);
  if (size === undefined || command.blocking !== undefined || ELEMENT_COMMANDS.has(command.name)) return undefined;
  return size;
}

function recordCommand(call: Call, command: Command): UseSize | undefined {
  const { args, db, node } = call;
  // WATCH matters only as part of its transaction.
  if (command.skipsQueue === true || !mayHaveSeveralKeys(command, args) || call.origin.isWoken) return undefined;
  if (haveOneTagPrefix(command, args) || !isUnshardedDatabase(call, db)) return undefined;
  const { differing } = new SlotComparison().addKeys(command, args);
  if (differing === undefined) return undefined;
  const isSplit = command.acrossSlots !== undefined || waitsForEachKey(command, args);
  const kind = isSplit ? 'loses-atomicity' : worksOnAcquiredRecords(command) ? 'slower' : 'fails';
  node.uses.note(db, kind, new UseDescription(nameOf(command), differing));
  const size = kind === 'slower' ? UseSize.of(node.uses, db) : undefined;
  size?.addArguments(args, keyArguments(command, args));
  return size;
}

/** Records a pattern of SORT that may name keys of other slots. */
export function recordCrossSlotSortPattern(call: Call, pattern: string): void {
  const { args, db, node } = call;
  const kind = call.transaction?.canCrossSlots === false ? 'fails' : 'slower';
  node.uses.note(db, kind, new UseDescription('SORT', [keyAt(args, 1), ByteRange.of(latin1Bytes(pattern))]));
  call.inputSize ??= UseSize.of(node.uses, db);
}

/** Records a command on all keys that is part of a transaction or script. */
export function recordWholeDatabaseCommandUse(call: Call): void {
  const { db, node, session } = call;
  const name = call.text(0).toUpperCase();
  const use = new UseDescription(`${name} in a ${session.isScript ? 'script' : 'transaction'}`);
  if (session.isScript) node.uses.note(db, call.server.table.findByText(name)?.scansRing ? 'slower' : 'fails', use);
  // A sharded database runs a queued DBSIZE after the rest of its transaction.
  else node.uses.note(db, name === 'DBSIZE' ? 'loses-atomicity' : 'fails', use);
}

/** Whether a sharded database could run the transaction across slots. It runs commands without keys separately. */
export function canCrossSlots({ queue }: Transaction<Command>): boolean {
  return queue.every(({ command }) => !isRoutedByKeys(command) || worksOnAcquiredRecords(command));
}

/** Returns the slot in which a sharded database would run the scripts of a transaction: that of its first key, or 0. */
export function slotOfTransaction({ queue, watched }: Transaction<Command>): number {
  if (watched[0] !== undefined) return slotOf(watched[0].key.position);
  for (const { args, command } of queue) {
    const [first] = isRoutedByKeys(command) ? keyArguments(command, args) : [];
    if (first !== undefined) return slotAt(args, first);
  }
  return 0;
}

/** Examines one run of a script, which crosses slots with any key of another slot, even an undeclared one. */
export class ScriptCrossSlotTracker {
  readonly #outer: Call;
  readonly #script: RunningScript;
  /** Undefined until the script has declared or used a key. */
  #slot: number | undefined;
  #isNoted = false;
  /** Present once the script, or its transaction, is known to cross slots. */
  #size: UseSize | undefined;
  #replyBytes = 0;

  /** `call` is that of the script. Returns `undefined` if the script need not be examined. */
  static of(call: Call, script: RunningScript): ScriptCrossSlotTracker | undefined {
    return isUnshardedDatabase(call, call.db) ? new ScriptCrossSlotTracker(call, script) : undefined;
  }

  private constructor(call: Call, script: RunningScript) {
    this.#outer = call;
    this.#script = script;
    this.#size = call.origin.useSize;
    // A transaction is routed before it runs, so its scripts cannot move to the slot of their first key.
    if (script.keyCount === 0) this.#slot = call.transaction?.scriptSlot;
    if (script.needsUnshardedDatabase === true) this.#note(call, 'fails', 'with the flag no-cluster', []);
    const keyCount = Math.min(script.keyCount, MAX_KEYS_EXTRACTED_PER_COMMAND);
    for (let index = 0; index < keyCount; index += 1) this.#addKey(call, FIRST_SCRIPT_KEY_ARG_INDEX + index);
    const { bytes, starts, ends } = call.args;
    for (let arg = FIRST_SCRIPT_KEY_ARG_INDEX; arg < FIRST_SCRIPT_KEY_ARG_INDEX + keyCount; arg += 1)
      this.#size?.addKey(bytes, starts[arg] as number, ends[arg] as number);
  }

  /** Call before a command of the script runs. */
  add(call: Call, command: Command): void {
    const { args } = call;
    if (!this.#isNoted) {
      const only = singleKeyArgIndex(command, args);
      if (only > 0) this.#addKey(call, only);
      else for (const arg of keyArguments(command, args)) this.#addKey(call, arg);
    }
    // `recordWholeDatabaseCommandUse` counts a scan, but does not know the script's transaction.
    if (command.scansRing === true && this.#outer.transaction?.canCrossSlots === false)
      this.#note(call, 'fails', 'across slots', []);
    else if (command.scansRing === true) this.#size ??= UseSize.of(call.node.uses, call.db);
    call.origin.useSize = this.#size;
    this.#size?.addArguments(args, keyArguments(command, args));
  }

  /** Call after that command, with the size of its reply and of all writes so far. */
  addResult(replyBytes: number, writtenBytes: number): void {
    this.#replyBytes += replyBytes;
    this.#size?.reach(Math.max(this.#replyBytes, writtenBytes));
  }

  #addKey(call: Call, arg: number): void {
    if (this.#isNoted) return;
    const slot = slotAt(call.args, arg);
    this.#slot ??= slot;
    if (slot === this.#slot) return;
    const kind = this.#outer.transaction?.canCrossSlots === false ? 'fails' : 'slower';
    this.#note(call, kind, 'across slots', [keyAt(call.args, arg)]);
    this.#size ??= UseSize.of(call.node.uses, call.db);
  }

  /** A script's source is not shown, because programs may build values into it. */
  #note({ db, node }: Call, kind: 'fails' | 'slower', cause: string, keys: readonly KeyBytes[]): void {
    const { functionName: name, program } = this.#script;
    const script = name === undefined ? `script ${program.sha}` : `function ${quoted(ByteRange.of(latin1Bytes(name)))}`;
    this.#isNoted = true;
    node.uses.note(db, kind, new UseDescription(`${script} ${cause}`, keys));
  }
}

function recordTransaction(call: Call, transaction: Transaction<Command> | undefined): void {
  if (transaction === undefined || !transaction.isOpen || transaction.hasFailed) return;
  const { queue, watched } = transaction;
  // Each command of a forwarded transaction has its own database.
  if (!isUnshardedDatabase(call, watched[0]?.key.bucket ?? queue[0]?.db ?? call.db)) return;
  // On a standalone node, a transaction may use several databases.
  const slots: (SlotComparison | undefined)[] = [];
  for (const { key } of watched) (slots[key.bucket] ??= new SlotComparison()).add(key);
  let cause = watched.length > 0 ? ' after WATCH' : '';
  let selected = call.db;
  for (const { args, command, db = selected } of queue) {
    selected = command.selects?.(call.nested(args, db)) ?? selected;
    if (!isRoutedByKeys(command)) continue;
    (slots[db] ??= new SlotComparison()).addKeys(command, args);
    if (cause === '' && !runsInSplitTransaction(command, args)) cause = ` of ${nameOf(command)}`;
  }
  const isSplit = cause === '' && (call.ringHost?.multiOverSlots ?? 'each') === 'each';
  for (let db = 0; db < slots.length; db += 1) {
    const differing = slots[db]?.differing;
    if (differing === undefined) continue;
    const kind = isSplit ? 'loses-atomicity' : canCrossSlots(transaction) ? 'slower' : 'fails';
    call.node.uses.note(db, kind, new UseDescription(`MULTI${cause}`, differing));
    if (kind === 'slower') transaction.useSize = measureKeys(transaction, UseSize.of(call.node.uses, db));
  }
}

function measureKeys({ queue, watched }: Transaction<Command>, size: UseSize | undefined): UseSize | undefined {
  if (size === undefined) return undefined;
  for (const { key } of watched) size.addKey(key.bytes, key.start, key.end);
  for (const { args, command } of queue) size.addArguments(args, keyArguments(command, args));
  return size;
}

/** Whether the command may be part of a transaction that each partition runs separately (`forward-exec.ts`). */
export function runsInSplitTransaction(command: Command, args: CommandArgs): boolean {
  if (!command.isSeparable(args)) return false;
  if (command.isSimple || (command.acrossSlots !== undefined && command.acrossSlots !== 'values')) return true;
  return new SlotComparison().addKeys(command, args).differing === undefined;
}

/** False for TORC.EXPLAIN too, which has a key, but runs on the client's node. */
function isRoutedByKeys({ keySpecs, onRing }: Command): boolean {
  return keySpecs.length > 0 && onRing === undefined;
}

/**
 * Fast path that neither hashes nor allocates: whether all keys are equal up to the end of their hash tags, and so
 * share a slot.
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
  /** The two keys, once they are found. */
  differing: readonly [KeyBytes, KeyBytes] | undefined;
  #first: KeyBytes | undefined;
  #slot = 0;
  #count = 0;

  addKeys(command: Command, args: CommandArgs): this {
    if (this.#isDone) return this;
    for (const arg of keyArguments(command, args)) {
      if (this.#isDone) break;
      this.add(keyAt(args, arg));
    }
    return this;
  }

  add(key: KeyBytes): void {
    if (this.#isDone) return;
    const slot = slotOf(ringPositionOf(key.bytes, key.start, key.end));
    this.#count += 1;
    if (this.#first === undefined) {
      this.#first = key;
      this.#slot = slot;
    } else if (slot !== this.#slot) this.differing = [this.#first, key];
  }

  get #isDone(): boolean {
    return this.differing !== undefined || this.#count >= MAX_KEYS_EXTRACTED_PER_COMMAND;
  }
}

function keyAt({ bytes, starts, ends }: CommandArgs, arg: number): KeyBytes {
  return { bytes, start: starts[arg] as number, end: ends[arg] as number };
}

function slotAt({ bytes, starts, ends }: CommandArgs, arg: number): number {
  return slotOf(ringPositionOf(bytes, starts[arg] as number, ends[arg] as number));
}

function nameOf(command: Command): string {
  let name = DISPLAY_NAMES.get(command);
  if (name === undefined) DISPLAY_NAMES.set(command, (name = command.name.toUpperCase().replace('|', ' ')));
  return name;
}
