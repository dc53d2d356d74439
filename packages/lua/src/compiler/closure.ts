/** A function that is written in Lua: generated code together with its upvalues. */
import type { Frame, PauseRequest, Slots, UpvalueBox } from '../runtime/frame.ts';
import type { Runtime } from '../runtime/runtime.ts';
import { LuaFunction, type CallResults, type Value } from '../runtime/values.ts';
import type { FunctionDefinition } from '../syntax/tree.ts';
import { LuaFrame } from './lua-frame.ts';

export type PausingCall = Generator<void, CallResults, void>;

/**
 * The translations of a function. It starts as `compact` code, which compiles quickly and is shared between scripts.
 * After `HOT_CALLS` calls it gets `hot` code of its own. `pausing` code is a generator, for runs that can pause.
 */
export type Variant = 'compact' | 'hot' | 'pausing';

export interface Translation {
  readonly source: string;
  readonly constants: readonly unknown[];
  /** The JavaScript stack that the body may use, in the unit of `Frame.depth`. */
  readonly height: number;
}

interface Code {
  /** The parameters have the names that the source uses. Only a generator, which can pause, gets `P`. */
  readonly run: (f: LuaFrame, a: readonly Value[], U: readonly UpvalueBox[], T: Slots, P?: PauseRequest) => unknown;
  readonly height: number;
}

/**
 * A compiled function. It refers to no machine, so any machine can run it. Its code is generated at the first call,
 * because many scripts declare dozens of functions and call few. That spends no steps, so all runs count the same.
 */
export interface Prototype {
  readonly definition: FunctionDefinition;
  readonly steps: number;
  readonly translate: (variant: Variant) => Translation;
  /** Counts only up to `HOT_CALLS`. */
  callCount: number;
  code: Code | undefined;
  pausingCode: Code | undefined;
}

/** The stack frames of a call itself, including those of a metamethod's dispatch. */
const CALL_HEIGHT = 3;
const HOT_CALLS = 100;

export class LuaClosure extends LuaFunction {
  readonly #runtime: Runtime;
  readonly #prototype: Prototype;
  readonly #upvalues: readonly UpvalueBox[];
  readonly #topLevelSlots: Slots;

  /** `topLevelSlots` is `undefined` for the main function of a script, which creates them. */
  constructor(runtime: Runtime, code: Prototype, upvalues: readonly UpvalueBox[], topLevelSlots: Slots | undefined) {
    super();
    this.#runtime = runtime;
    this.#prototype = code;
    this.#upvalues = upvalues;
    this.#topLevelSlots = topLevelSlots ?? new Array<Value>(code.definition.slotCount);
  }

  override invoke(args: readonly Value[]): CallResults {
    const runtime = this.#runtime;
    const caller = runtime.frame;
    let results: CallResults = args;
    // Tail calls run in this loop, so that they use no stack.
    // oxlint-disable-next-line typescript/no-this-alias -- the first of a chain of callees
    for (let callee: LuaClosure | undefined = this, isTailCall = false; callee !== undefined; isTailCall = true) {
      const values = results as readonly Value[];
      const code: Code = callee.#code();
      const frame: LuaFrame = callee.#enter(caller, code, values, isTailCall);
      results = code.run(frame, values, callee.#upvalues, callee.#topLevelSlots) as CallResults;
      callee = frame.tailCallee;
    }
    runtime.frame = caller;
    return results;
  }

  /** Like `invoke`, but yields at the end of a loop's iteration while a pause is due. */
  *invokeWithPauses(args: readonly Value[], request: PauseRequest): PausingCall {
    const runtime = this.#runtime;
    const caller = runtime.frame;
    let results: CallResults = args;
    // oxlint-disable-next-line typescript/no-this-alias -- the first of a chain of callees
    for (let callee: LuaClosure | undefined = this, isTailCall = false; callee !== undefined; isTailCall = true) {
      const values = results as readonly Value[];
      const code: Code = (callee.#prototype.pausingCode ??= callee.#generate('pausing'));
      const frame: LuaFrame = callee.#enter(caller, code, values, isTailCall);
      const call = code.run(frame, values, callee.#upvalues, callee.#topLevelSlots, request);
      results = yield* call as PausingCall;
      callee = frame.tailCallee;
    }
    runtime.frame = caller;
    return results;
  }

  #code(): Code {
    const prototype = this.#prototype;
    if (prototype.callCount < HOT_CALLS) {
      prototype.callCount += 1;
      if (prototype.callCount === HOT_CALLS) prototype.code = undefined;
    }
    return (prototype.code ??= this.#generate(prototype.callCount < HOT_CALLS ? 'compact' : 'hot'));
  }

  #generate(variant: Variant): Code {
    const { source, constants, height } = this.#prototype.translate(variant);
    return { run: this.#runtime.codeCache.evaluate(source, constants, variant !== 'hot') as Code['run'], height };
  }

  #enter(caller: Frame, code: Code, args: readonly Value[], isTailCall: boolean): LuaFrame {
    const runtime = this.#runtime;
    runtime.spend(this.#prototype.steps);
    // A long list of arguments counts as depth, which bounds the memory that the lists of all active calls take.
    const depth = caller.depth + CALL_HEIGHT + code.height + (args.length >>> 5);
    runtime.checkDepth(depth);
    const frame = new LuaFrame(runtime, caller, depth, isTailCall);
    runtime.frame = frame;
    return frame;
  }
}
