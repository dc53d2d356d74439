/**
 * Finds the commands, transactions and scripts in an unsharded database that would fail, be slower or lose their
 * atomicity if it were sharded, and adds them to the node's record (`@torc/node/usage/multi-slot-usage-record`). It
 * runs on the node that executes them, and asks `multi-slot-route.ts` how a sharded database would route them.
 * `tests/simulated/sharding/verdicts.extended.test.ts` compares the result with real execution, for every command.
 */
import { ByteRange } from '@torc/base/byte-range';
import { latin1Bytes } from '@torc/base/bytes';
import { slotOf } from '@torc/base/position';
import { isFlushCutoffKey } from '@torc/node/store/flush-cutoffs';
import { type KeyBytes, quoted } from '@torc/node/usage/key-prefix';
import type { MultiSlotUsageKind } from '@torc/node/usage/multi-slot-usage-record';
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
import { readLevelIn, writeLevelIn } from './levels.ts';
import {
  maySplitTransaction,
  type MultiSlotRoute,
  routeOfCommand,
  routeOfTransaction,
  routeWithAllKeys,
  runsInSplitTransaction,
} from './multi-slot-route.ts';
import { haveOneTagPrefix, keyAt, SlotComparison, positionAt } from './slot-comparison.ts';
import { UseDescription } from './use-description.ts';

const EFFECTS: Readonly<Record<MultiSlotRoute, MultiSlotUsageKind>> = {
  split: 'loses-atomicity',
  fetch: 'loses-atomicity',
  'each-key': 'loses-atomicity',
  'cross-slot': 'slower',
  refused: 'fails',
};

/** Building a name for each call would cost more than counting the call. */
const DISPLAY_NAMES = new WeakMap<Command, string>();

interface RunningScript {
  readonly program: { readonly sha: string };
  readonly functionName?: string | undefined;
  readonly keyCount: number;
  readonly needsUnshardedDatabase?: boolean;
}

/** Call before a command runs. `ScriptCrossSlotTracker` examines scripts, and EXEC covers its queued commands. */
export function recordIfKeysSpanSlots(call: Call, command: Command): void {
  if (command.script !== undefined || call.origin.crossSlot !== undefined) return;
  if (command.runsQueue === true) recordTransaction(call, call.session.transaction);
  else if (!call.session.isScript && call.transaction === undefined) recordCommand(call, command);
}

function recordCommand(call: Call, command: Command): void {
  const { args, db, node } = call;
  // WATCH matters only as part of its transaction.
  if (command.skipsQueue === true || !mayHaveSeveralKeys(command, args) || call.origin.isWoken) return;
  // Torc's own senders of an internal command divide its keys according to the layout.
  if (command.isInternal || haveOneTagPrefix(command, args) || !call.isUnsharded(db)) return;
  const { differing } = new SlotComparison().addKeys(command, args);
  if (differing === undefined) return;
  // A flush deletes these keys itself, and works in both layouts.
  if (isFlushCutoffKey(args.bytes, args.starts[1] as number, args.ends[1] as number)) return;
  const mayBlock = isBlockingCommand(command) && blockingTimeoutMsOf(command, args) !== undefined;
  const kind = EFFECTS[routeOfCommand(call, command, mayBlock)];
  node.uses.note(db, kind, new UseDescription(nameOf(command), differing));
}

/** Records a pattern of SORT that may name keys of other slots. */
export function recordCrossSlotSortPattern(call: Call, pattern: string): void {
  const { args, db, node } = call;
  const kind = call.transaction?.canCrossSlots === false ? 'fails' : 'slower';
  node.uses.note(db, kind, new UseDescription('SORT', [keyAt(args, 1), ByteRange.of(latin1Bytes(pattern))]));
}

/** Records a command on all keys that is part of a transaction or script. */
export function recordWholeDatabaseCommandUse(call: Call): void {
  const { db, node, session } = call;
  const name = call.text(0).toUpperCase();
  const within = session.isScript ? 'script' : 'transaction';
  const route = routeWithAllKeys(call.server.table.findByText(name) as Command, within);
  node.uses.note(db, EFFECTS[route], new UseDescription(`${name} in a ${within}`));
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
    if (first !== undefined) return slotOf(positionAt(args, first));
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

  /** `call` is that of the script. Returns `undefined` if the script need not be examined. */
  static of(call: Call, script: RunningScript): ScriptCrossSlotTracker | undefined {
    return call.isUnsharded(call.db) ? new ScriptCrossSlotTracker(call, script) : undefined;
  }

  private constructor(call: Call, script: RunningScript) {
    this.#outer = call;
    this.#script = script;
    // A transaction is routed before it runs, so its scripts cannot move to the slot of their first key.
    if (script.keyCount === 0) this.#slot = call.transaction?.scriptSlot;
    if (script.needsUnshardedDatabase === true) this.#note(call, 'fails', 'with the flag no-cluster', []);
    const keyCount = Math.min(script.keyCount, MAX_KEYS_EXTRACTED_PER_COMMAND);
    for (let index = 0; index < keyCount; index += 1) this.#addKey(call, FIRST_SCRIPT_KEY_ARG_INDEX + index);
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
  }

  #addKey(call: Call, arg: number): void {
    if (this.#isNoted) return;
    const slot = slotOf(positionAt(call.args, arg));
    this.#slot ??= slot;
    if (slot === this.#slot) return;
    const kind = this.#outer.transaction?.canCrossSlots === false ? 'fails' : 'slower';
    this.#note(call, kind, 'across slots', [keyAt(call.args, arg)]);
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
  if (!call.isUnsharded(watched[0]?.key.bucket ?? queue[0]?.db ?? call.db)) return;
  // On a standalone node, a transaction may use several databases.
  const slots: (SlotComparison | undefined)[] = [];
  for (const { key } of watched) (slots[key.bucket] ??= new SlotComparison()).add(key);
  let selected = call.db;
  for (const { args, command, db = selected } of queue) {
    selected = command.selects?.(call.nested(args, db)) ?? selected;
    if (isRoutedByKeys(command)) (slots[db] ??= new SlotComparison()).addKeys(command, args);
  }
  for (let db = 0; db < slots.length; db += 1) {
    const differing = slots[db]?.differing;
    if (differing !== undefined) noteTransaction(call, transaction, db, differing);
  }
}

function noteTransaction(
  call: Call,
  transaction: Transaction<Command>,
  db: number,
  differing: readonly KeyBytes[],
): void {
  const { node } = call;
  const { queue, watched } = transaction;
  const routed = queue.filter(({ command }) => isRoutedByKeys(command));
  const level = routed.some(({ command }) => command.writes) ? writeLevelIn(call, db) : readLevelIn(call, db);
  const route = routeOfTransaction(routed, watched.length === 0 && maySplitTransaction(call, level, [db]));
  const unsplit = route === 'split' ? undefined : routed.find((one) => !runsInSplitTransaction(one));
  const cause = watched.length > 0 ? ' after WATCH' : unsplit ? ` of ${nameOf(unsplit.command)}` : '';
  node.uses.note(db, EFFECTS[route], new UseDescription(`MULTI${cause}`, differing));
}

/** False for TORC.EXPLAIN too, which has a key, but runs on the client's node. */
function isRoutedByKeys({ keySpecs, onRing }: Command): boolean {
  return keySpecs.length > 0 && onRing === undefined;
}

function nameOf(command: Command): string {
  let name = DISPLAY_NAMES.get(command);
  if (name === undefined) DISPLAY_NAMES.set(command, (name = command.name.toUpperCase().replace('|', ' ')));
  return name;
}
