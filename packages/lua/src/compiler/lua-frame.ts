/**
 * The frame of a running Lua function. Its methods are the operations that generated code calls, as in `f.index(…)`.
 * Each handles the common operand types itself, and sets `site` before anything that can fail or call a function.
 */
import { ResourceLimitError } from '../runtime/errors.ts';
import { NO_UPVALUES, UpvalueBox, type Frame, type PauseRequest, type Slots } from '../runtime/frame.ts';
import { beginHostCall, HostFunction, type Arguments } from '../runtime/host-function.ts';
import * as operators from '../runtime/operators.ts';
import type { Runtime } from '../runtime/runtime.ts';
import { ARRAY_ENTRY_BYTES, EMPTY_TABLE_HEAP_BYTES, LuaTable } from '../runtime/table.ts';
import { firstResultOf, isResultList, LuaFunction, NO_VALUES, resultListOf } from '../runtime/values.ts';
import type { CallResults, Value } from '../runtime/values.ts';
import { LuaClosure, type PausingCall, type Prototype } from './closure.ts';
import type { Site } from './site.ts';

const CLOSURE_BYTES = 96;
const UPVALUE_BYTES = 48;
/** Arguments are not counted as memory, so their number must be bounded. */
const MAX_VARARGS = 10_000;
/**
 * The memory that links a suffix to a string. Once the links outweigh the string's bytes by the second number, the
 * string is copied, which frees them.
 */
const LINK_BYTES = 32;
const MAX_SPARE_LINK_BYTES = 1024 * 1024;

export class LuaFrame implements Frame {
  readonly runtime: Runtime;
  readonly parent: Frame;
  readonly depth: number;
  readonly isTailCall: boolean;
  site: Site | undefined = undefined;
  /** If set, the function continues as this one, and has returned its arguments. */
  tailCallee: LuaClosure | undefined = undefined;

  constructor(runtime: Runtime, parent: Frame, depth: number, isTailCall: boolean) {
    this.runtime = runtime;
    this.parent = parent;
    this.depth = depth;
    this.isTailCall = isTailCall;
  }

  varargs(args: readonly Value[], parameterCount: number): readonly Value[] {
    if (args.length > MAX_VARARGS) {
      throw new ResourceLimitError(
        'depth',
        `stack overflow: the script passed more than ${MAX_VARARGS} arguments to a function`,
      );
    }
    this.runtime.spend(args.length >>> 2);
    return args.length > parameterCount ? args.slice(parameterCount) : NO_VALUES;
  }

  argTable(varargs: readonly Value[]): LuaTable {
    this.runtime.allocate(EMPTY_TABLE_HEAP_BYTES + varargs.length * ARRAY_ENTRY_BYTES);
    const table = new LuaTable([...varargs], varargs.length, 1);
    this.runtime.store(table, 'n', varargs.length);
    return table;
  }

  box(value: Value): UpvalueBox {
    return new UpvalueBox(value);
  }

  closure(code: Prototype, topLevelSlots: Slots, upvalues: readonly UpvalueBox[] = NO_UPVALUES): LuaClosure {
    this.runtime.allocate(CLOSURE_BYTES + upvalues.length * UPVALUE_BYTES);
    return new LuaClosure(this.runtime, code, upvalues, topLevelSlots);
  }

  call(site: Site, callee: Value, args: readonly Value[]): CallResults {
    this.site = site;
    return callee instanceof LuaFunction ? callee.invoke(args) : this.runtime.callAtSite(callee, args);
  }

  isHost(callee: Value): boolean {
    return callee instanceof HostFunction;
  }

  beginHostCall(site: Site, args: readonly Value[]): Arguments {
    this.site = site;
    return beginHostCall(this.runtime, args);
  }

  canPauseIn(callee: Value): boolean {
    return callee instanceof LuaClosure;
  }

  callWithPauses(site: Site, callee: LuaClosure, args: readonly Value[], request: PauseRequest): PausingCall {
    this.site = site;
    return callee.invokeWithPauses(args, request);
  }

  tailCall(site: Site, callee: Value, args: readonly Value[]): CallResults {
    if (!(callee instanceof LuaClosure)) return this.call(site, callee, args);
    this.tailCallee = callee;
    return args;
  }

  first(results: CallResults): Value {
    return firstResultOf(results);
  }

  all(results: CallResults): readonly Value[] {
    return resultListOf(results);
  }

  /** Adds the values of a list's last expression to those of the others. */
  spread(values: Value[], rest: CallResults): Value[] {
    if (isResultList(rest)) {
      this.runtime.spend(rest.length >>> 1);
      for (let at = 0; at < rest.length; at += 1) values.push(rest[at]);
    } else {
      values.push(rest);
    }
    return values;
  }

  global(site: Site): Value {
    const { globals } = this.runtime;
    const value = globals.keys[site.position] === site.name ? globals.values[site.position] : undefined;
    return value === undefined ? this.field(site, globals) : value;
  }

  /** The tables that reach a site usually have the same keys in the same order, so the last position is tried first. */
  field(site: Site, object: Value): Value {
    if (object instanceof LuaTable) {
      const { keys } = object;
      const { position } = site;
      const isCached = position < keys.length && keys[position] === site.name;
      const value = isCached ? object.values[position] : this.#search(site, object);
      if (value !== undefined || object.metatable === undefined) return value;
    }
    this.site = site;
    return operators.index(this.runtime, object, site.name);
  }

  #search(site: Site, table: LuaTable): Value {
    this.runtime.spendOnScan(site.name);
    const position = table.entryOf(site.name);
    if (position < 0) return undefined;
    site.position = position;
    return table.values[position];
  }

  index(site: Site, object: Value, key: Value): Value {
    if (object instanceof LuaTable) {
      this.runtime.spendOnScan(key);
      const value = object.get(key);
      if (value !== undefined || object.metatable === undefined) return value;
    }
    this.site = site;
    return operators.index(this.runtime, object, key);
  }

  /** Reads the element with the integer key `position + 1`. */
  item(site: Site, object: Value, position: number): Value {
    if (object instanceof LuaTable && position < object.array.length) {
      const value = object.array[position];
      if (value !== undefined) return value;
    }
    return this.index(site, object, position + 1);
  }

  assign(site: Site, object: Value, key: Value, value: Value): void {
    const isPlain = object instanceof LuaTable && object.metatable === undefined;
    if (isPlain && operators.tableAssignmentError(object, key) === undefined) {
      this.runtime.store(object, key, value);
    } else {
      this.site = site;
      operators.assignIndex(this.runtime, object, key, value);
    }
  }

  /** Counts a list before its items are evaluated, because they stay in memory while a later one makes a call. */
  beginList(length: number): void {
    this.runtime.allocate(EMPTY_TABLE_HEAP_BYTES + length * ARRAY_ENTRY_BYTES);
  }

  endList(length: number, arraySize: number, items: Value[]): LuaTable {
    if (items.length > length) this.runtime.allocate((items.length - length) * ARRAY_ENTRY_BYTES);
    return new LuaTable(items, Math.max(arraySize, items.length));
  }

  table(arraySize: number, nodeCount: number): LuaTable {
    this.runtime.allocate(EMPTY_TABLE_HEAP_BYTES);
    return new LuaTable([], arraySize, nodeCount);
  }

  /** Stores positional items after the first `storedCount`. */
  storeItems(table: LuaTable, storedCount: number, items: readonly Value[]): void {
    const { runtime } = this;
    runtime.spend(items.length >>> 1);
    table.reserveArray(storedCount + items.length, runtime);
    for (let at = 0; at < items.length; at += 1) table.set(storedCount + at + 1, items[at], runtime);
  }

  arithmetic(site: Site, event: operators.ArithmeticMetamethod, a: Value, b: Value): Value {
    if (typeof a === 'number' && typeof b === 'number') return operators.calculate(event, a, b);
    this.site = site;
    return operators.arithmetic(this.runtime, event, a, b);
  }

  modulo(a: number, b: number): number {
    return operators.modulo(a, b);
  }

  power(a: number, b: number): number {
    return operators.power(a, b);
  }

  lessThan(site: Site, a: Value, b: Value): boolean {
    this.site = site;
    return operators.lessThan(this.runtime, a, b);
  }

  lessOrEqual(site: Site, a: Value, b: Value): boolean {
    this.site = site;
    return operators.lessOrEqual(this.runtime, a, b);
  }

  equals(site: Site, a: Value, b: Value): boolean {
    this.runtime.spendOnScan(b);
    if (a === b) return true;
    if (!(a instanceof LuaTable && b instanceof LuaTable)) return false;
    this.site = site;
    return operators.tablesEqual(this.runtime, a, b);
  }

  length(site: Site, value: Value): number {
    if (typeof value === 'string') return value.length;
    if (value instanceof LuaTable) return this.runtime.lengthOf(value);
    this.site = site;
    throw this.runtime.typeError('get length of', value, site.describeOperand(0));
  }

  join(site: Site, a: Value, b: Value): Value {
    if (typeof a === 'string' && typeof b === 'string') return this.runtime.counted(a + b);
    return this.concatenate(site, [a, b]);
  }

  concatenate(site: Site, operands: readonly Value[]): Value {
    this.site = site;
    return operators.concatenate(this.runtime, operands);
  }

  /**
   * Runs `x = x .. y`. Counting each intermediate string in full would make a loop that builds a string take quadratic
   * time. JavaScript only links the two parts, and copies them when the bytes are first needed. So only the suffix is
   * counted here, and the whole string is counted when another operation reads the variable.
   */
  append(site: Site, box: UpvalueBox, start: Value, suffixes: readonly Value[]): void {
    const { runtime } = this;
    let text = operators.toTextSpendingCpuSteps(runtime, start);
    for (let at = 0; at < suffixes.length && text !== undefined; at += 1) {
      const suffix = operators.toTextSpendingCpuSteps(runtime, suffixes[at]);
      text = suffix === undefined ? undefined : text + runtime.counted(suffix);
    }
    if (text === undefined) {
      // A metamethod may keep the string that was built so far.
      box.value = this.concatenate(site, [typeof start === 'string' ? runtime.counted(start) : start, ...suffixes]);
    } else {
      runtime.checkFits(text.length);
      box.value = text;
      box.suffixCount += suffixes.length;
      if (box.suffixCount * LINK_BYTES > text.length + MAX_SPARE_LINK_BYTES) this.readAppended(box);
    }
  }

  readAppended(box: UpvalueBox): Value {
    if (box.suffixCount > 0 && typeof box.value === 'string') box.value = this.runtime.counted(box.value);
    box.suffixCount = 0;
    return box.value;
  }

  loopNumber(site: Site, value: Value, role: string): number {
    const number = operators.toNumber(this.runtime, value);
    if (number !== undefined) return number;
    this.site = site;
    throw this.runtime.error(`'for' ${role} must be a number`);
  }
}
