/** A function that is written in Lua: compiled code together with its upvalues. */
import { ResourceLimitError } from '../runtime/errors.ts';
import { Frame, NO_UPVALUES, UpvalueBox, type Slots } from '../runtime/frame.ts';
import type { Runtime } from '../runtime/runtime.ts';
import { ARRAY_ENTRY_BYTES, LuaTable, EMPTY_TABLE_HEAP_BYTES } from '../runtime/table.ts';
import { LuaFunction, NO_VALUES, type CallResults, type Value } from '../runtime/values.ts';
import type { FunctionDefinition, LocalFunction, Statement } from '../syntax/tree.ts';
import {
  NORMAL_COMPLETION,
  PAUSE_COMPLETION,
  TAIL_CALL_COMPLETION,
  type Compiler,
  type CompiledExpression,
  type CompiledStatement,
  type StatementCompletionCode,
} from './code.ts';
import { pauseWith } from './pausing.ts';
import { compileUpvalueBoxLookup, declareLocal, isBoxedVariable } from './variables.ts';

/** The compiled code of a function. It refers to no machine, so any machine can run it. */
export interface Prototype extends Pick<FunctionDefinition, 'isVararg' | 'argTable' | 'slotCount'> {
  /** The parameters have the first slots. */
  readonly parameterCount: number;
  readonly boxedParameterSlots: readonly number[];
  /** The JavaScript stack that a call uses, in the unit of `Frame.depth`. */
  readonly height: number;
  readonly steps: number;
  readonly execute: CompiledStatement;
}

/** The stack frames of a call itself, including those of a metamethod's dispatch. */
const CALL_HEIGHT = 3;
const CLOSURE_BYTES = 96;
const UPVALUE_BYTES = 48;
/** Arguments are not counted as memory, so their number must be bounded. */
const MAX_VARARGS = 10_000;

/** Takes the results of a call that is part of a statement. `frame` is the caller's. */
export type ResultReceiver = (frame: Frame, results: CallResults) => void;

export class LuaClosure extends LuaFunction {
  readonly #runtime: Runtime;
  readonly #upvalues: readonly UpvalueBox[];
  readonly #topLevelSlots: Slots | undefined;
  readonly #code: Prototype;

  /** `topLevelSlots` is `undefined` for the main function of a script, whose own slots they are. */
  constructor(runtime: Runtime, code: Prototype, upvalues: readonly UpvalueBox[], topLevelSlots: Slots | undefined) {
    super();
    this.#runtime = runtime;
    this.#upvalues = upvalues;
    this.#topLevelSlots = topLevelSlots;
    this.#code = code;
  }

  override invoke(args: readonly Value[]): CallResults {
    const runtime = this.#runtime;
    const caller = runtime.frame;
    let frame = this.#enter(caller, args);
    let code = this.#code;
    // Tail calls run in this loop, so that they use no stack.
    while (code.execute(frame) === TAIL_CALL_COMPLETION) {
      const callee = frame.tailCallee as LuaClosure;
      frame = callee.#enter(caller, frame.results as readonly Value[]);
      frame.isTailCall = true;
      code = callee.#code;
    }
    runtime.frame = caller;
    return frame.results;
  }

  /** Like `invoke`, but the function can pause. Returns the completion of the calling statement. */
  invokeWithPauses(args: readonly Value[], pauser: Frame['pauser'], receive: ResultReceiver): StatementCompletionCode {
    const frame = this.#enter(this.#runtime.frame, args);
    frame.pauser = pauser;
    return LuaClosure.#conclude(frame, this.#code.execute(frame), receive);
  }

  /** Finishes a call whose body has ended or paused with the completion `first`. */
  static #conclude(entered: Frame, first: StatementCompletionCode, receive: ResultReceiver): StatementCompletionCode {
    const caller = entered.parent as Frame;
    let frame = entered;
    let completion = first;
    while (completion === TAIL_CALL_COMPLETION) {
      const callee = frame.tailCallee as LuaClosure;
      frame = callee.#enter(caller, frame.results as readonly Value[]);
      frame.isTailCall = true;
      frame.pauser = entered.pauser;
      completion = callee.#code.execute(frame);
    }
    if (completion === PAUSE_COMPLETION)
      return pauseWith(frame, (after) => LuaClosure.#conclude(frame, after, receive));
    frame.runtime.frame = caller;
    receive(caller, frame.results);
    return NORMAL_COMPLETION;
  }

  #enter(caller: Frame, args: readonly Value[]): Frame {
    const code = this.#code;
    this.#runtime.spend(code.steps);
    // A long list of arguments counts as depth, which bounds the memory that the lists of all active calls take.
    const height = code.height + (args.length >>> 5);
    const slots: Slots = new Array<Value>(code.slotCount);
    const frame = new Frame(this.#runtime, caller, height, this.#upvalues, slots, this.#topLevelSlots ?? slots);
    for (let at = Math.min(code.parameterCount, args.length) - 1; at >= 0; at -= 1) slots[at] = args[at];
    for (const slot of code.boxedParameterSlots) slots[slot] = new UpvalueBox(slots[slot] as Value);
    if (code.isVararg) bindVarargs(frame, code, args);
    this.#runtime.frame = frame;
    return frame;
  }
}

function bindVarargs(frame: Frame, { parameterCount, argTable }: Prototype, args: readonly Value[]): void {
  if (args.length > MAX_VARARGS) {
    throw new ResourceLimitError(
      'depth',
      `stack overflow: the script passed more than ${MAX_VARARGS} arguments to a function`,
    );
  }
  frame.runtime.spend(args.length >>> 2);
  frame.varargs = args.length > parameterCount ? args.slice(parameterCount) : NO_VALUES;
  if (argTable === undefined) return;
  declareLocal(frame, argTable.variable, argTable.isNil ? undefined : newArgTable(frame));
}

function newArgTable({ runtime, varargs }: Frame): LuaTable {
  runtime.allocate(EMPTY_TABLE_HEAP_BYTES + varargs.length * ARRAY_ENTRY_BYTES);
  const table = new LuaTable([...varargs], varargs.length, 1);
  runtime.store(table, 'n', varargs.length);
  return table;
}

export function compilePrototype(compiler: Compiler, node: FunctionDefinition): Prototype {
  const { parameters, isVararg, argTable, slotCount, height, body } = node;
  const steps = body.steps + (slotCount >>> 3);
  return {
    parameterCount: parameters.length,
    boxedParameterSlots: parameters.filter(isBoxedVariable).map(({ slot }) => slot),
    isVararg,
    argTable,
    slotCount,
    height: height + CALL_HEIGHT,
    steps,
    execute: compiler.block(body),
  };
}

export function compileFunction(compiler: Compiler, node: FunctionDefinition): CompiledExpression {
  const code = compilePrototype(compiler, node);
  const captures = node.captures.map(compileUpvalueBoxLookup);
  const sizeBytes = CLOSURE_BYTES + captures.length * UPVALUE_BYTES;
  return (frame) => {
    frame.runtime.allocate(sizeBytes);
    const upvalues = captures.length === 0 ? NO_UPVALUES : captures.map((boxOf) => boxOf(frame));
    return new LuaClosure(frame.runtime, code, upvalues, frame.topLevelSlots);
  };
}

/** Whether the statement is a `local function` that needs no boxes, as nearly all at the top of a script are. */
export function isPlainLocalFunction(node: Statement): node is LocalFunction {
  return node.kind === 'local-function' && !isBoxedVariable(node.variable) && node.value.captures.length === 0;
}

/** Compiles consecutive plain local functions as one statement. A script may declare dozens, and call few of them. */
export function compilePlainLocalFunctions(compiler: Compiler, nodes: readonly LocalFunction[]): CompiledStatement {
  const functions = nodes.map(({ variable, value }) => ({
    slot: variable.slot,
    code: compilePrototype(compiler, value),
  }));
  return ({ runtime, slots, topLevelSlots }) => {
    runtime.allocate(functions.length * CLOSURE_BYTES);
    for (const { slot, code } of functions) slots[slot] = new LuaClosure(runtime, code, NO_UPVALUES, topLevelSlots);
    return NORMAL_COMPLETION;
  };
}
