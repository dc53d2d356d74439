/**
 * The state that compiled code and library functions share: the meter, the call stack and the globals. Host functions
 * use it to raise errors, call Lua functions and count what they allocate.
 */
import { CodeCache } from './code-cache.ts';
import { ResourceLimitError, LuaError } from './errors.ts';
import type { Frame, OperationSourceLocation } from './frame.ts';
import { ResourceMeter, type ResourceBudget } from './meter.ts';
import { ARRAY_ENTRY_BYTES, LuaTable, EMPTY_TABLE_HEAP_BYTES } from './table.ts';
import { LuaFunction, typeName, type CallResults, type Value } from './values.ts';

/** The JavaScript stack that a host function uses to call back into Lua, in the unit of `Frame.depth`. */
const HOST_CALL_HEIGHT = 12;
/** Creating and throwing a JavaScript error takes microseconds. */
const ERROR_STEPS = 100;
/**
 * The default limit on `Frame.depth`. Lua calls use JavaScript's stack, of which this limit allows about two thirds on
 * the main thread. The rest is left for the host.
 */
const DEFAULT_MAX_DEPTH = 4000;
const ROOT_FRAME: Frame = { parent: undefined, depth: 0, site: undefined, isTailCall: false };

export class Runtime extends ResourceMeter {
  readonly globals: LuaTable = new LuaTable();
  readonly stringMetatable: LuaTable = new LuaTable();
  readonly codeCache: CodeCache = new CodeCache();
  /** The number of runs so far. Libraries compare it to reset their settings for each run. */
  runCount = 0;
  pauseCount = 0;
  #maxDepth = DEFAULT_MAX_DEPTH;
  /** The innermost frame. An exception does not unwind it, so code that catches one must restore it. */
  frame: Frame = ROOT_FRAME;
  #isRunning = false;

  beginRun(budget: ResourceBudget): void {
    if (this.#isRunning) throw new Error('the Lua machine is already running: host functions must use Runtime.call');
    this.#isRunning = true;
    this.runCount += 1;
    this.#maxDepth = budget.maxDepth ?? DEFAULT_MAX_DEPTH;
    this.start(budget);
  }

  endRun(): void {
    this.#isRunning = false;
    this.frame = ROOT_FRAME;
  }

  /** Calls a value from a host function. */
  call(callee: Value, args: readonly Value[]): CallResults {
    const caller = this.enterHostFrame();
    const results = this.callAtSite(callee, args);
    this.frame = caller;
    return results;
  }

  /** Pushes a frame for the running host function, and returns the frame to restore afterwards. */
  enterHostFrame(): Frame {
    const caller = this.frame;
    this.spend(1);
    this.checkStack(HOST_CALL_HEIGHT);
    this.frame = { parent: caller, depth: caller.depth + HOST_CALL_HEIGHT, site: undefined, isTailCall: false };
    return caller;
  }

  /** Calls a function, or a value with a `__call` metamethod, on behalf of the innermost frame. */
  callAtSite(callee: Value, args: readonly Value[]): CallResults {
    if (callee instanceof LuaFunction) return callee.invoke(args);
    const handler = this.metamethod(callee, '__call');
    if (handler instanceof LuaFunction) return handler.invoke([callee, ...args]);
    throw this.typeError('call', callee, this.frame.site?.describeOperand(0));
  }

  /** Checks that a recursive host function may use `height` JavaScript stack frames. */
  checkStack(height: number): void {
    this.checkDepth(this.frame.depth + height);
  }

  checkDepth(depth: number): void {
    if (depth > this.#maxDepth) throw stackOverflowError();
  }

  /** Returns the result of `#`, and spends the steps for a search in the hash part. */
  lengthOf(table: LuaTable): number {
    const length = table.length();
    if (length > table.array.length) this.spend(2 * Math.ceil(Math.log2(length)));
    return length;
  }

  metatableOf(value: Value): LuaTable | undefined {
    if (value instanceof LuaTable) return value.metatable;
    return typeof value === 'string' ? this.stringMetatable : undefined;
  }

  metamethod(value: Value, event: string): Value {
    return this.metatableOf(value)?.get(event);
  }

  /** Creates a table that takes ownership of `array`, and counts its memory. */
  newTable(array: Value[] = []): LuaTable {
    this.allocate(EMPTY_TABLE_HEAP_BYTES + array.length * ARRAY_ENTRY_BYTES);
    return new LuaTable(array);
  }

  /** Stores a value without metamethods, and counts the memory. The table must be writable and the key valid. */
  store(table: LuaTable, key: Value, value: Value): void {
    this.spendOnScan(key);
    table.set(key, value, this);
  }

  /** Returns an error whose message starts with the position of the innermost frame, if that is Lua code. */
  error(message: string): LuaError {
    return this.errorWithValue(this.counted(errorLocationPrefix(this.frame.site) + message));
  }

  /** Returns an error that carries the value unchanged. */
  errorWithValue(value: Value): LuaError {
    this.spend(ERROR_STEPS);
    let frame: Frame | undefined = this.frame;
    while (frame !== undefined && frame.site === undefined) frame = frame.parent;
    return new LuaError(value, frame?.site);
  }

  typeError(action: string, value: Value, description: string | undefined): LuaError {
    const type = `a ${typeName(value)} value`;
    return this.error(`attempt to ${action} ${description === undefined ? type : `${description} (${type})`}`);
  }

  /** Returns the position at a level of the call stack, where 1 is the caller of the running host function. */
  siteAt(level: number): OperationSourceLocation | undefined {
    let frame: Frame | undefined = this.frame;
    let remaining = level - 1;
    for (; remaining > 0 && frame !== undefined; frame = frame.parent) {
      this.spend(1);
      // The frame that a tail call replaced counts as a level, but has no position.
      remaining -= frame.isTailCall ? 2 : 1;
    }
    return remaining === 0 ? frame?.site : undefined;
  }
}

export function stackOverflowError(): ResourceLimitError {
  return new ResourceLimitError('depth', 'stack overflow: the script nests its calls too deeply');
}

export function errorLocationPrefix(site: OperationSourceLocation | undefined): string {
  return site === undefined ? '' : `${site.chunk}:${site.line}: `;
}
