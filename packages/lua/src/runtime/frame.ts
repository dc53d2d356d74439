/** The state of one running function, and the call stack that these frames form. */
import type { Position } from './errors.ts';
import type { Runtime } from './runtime.ts';
import { NO_VALUES, type CallResults, type Value } from './values.ts';

/** An operation in the source text that can fail or call a function. */
export interface OperationSourceLocation extends Position {
  /** Describes each operand for error messages, as in `local 'x'`, if it has a name. */
  readonly operands: readonly (string | undefined)[];
  /** The name under which a function is called here, or `?`. */
  readonly calleeName: string;
  readonly isMethodCall: boolean;
}

/** Holds a local variable that closures share. */
export class UpvalueBox {
  value: Value;
  /** The number of suffixes that have been appended to a string since it was last counted as a whole. */
  suffixCount = 0;

  constructor(value: Value) {
    this.value = value;
  }
}

export type Slots = (Value | UpvalueBox)[];

export const NO_UPVALUES: readonly UpvalueBox[] = [];
/** Never modified. */
export const NO_SLOTS: Slots = [];

/** The host of a run that can pause. It must clear the flag before it resumes the run. */
export interface PauseRequest {
  readonly isPauseDue: boolean;
}

export class Frame {
  readonly runtime: Runtime;
  readonly parent: Frame | undefined;
  /** An estimate of the number of JavaScript stack frames that this call and its callers use. */
  readonly depth: number;
  readonly upvalues: readonly UpvalueBox[];
  /** The local variables. The compiler knows which slots hold a `UpvalueBox`. */
  readonly slots: Slots;
  /** The `slots` of the script's main function, in the run that created this function. */
  readonly topLevelSlots: Slots;
  /** The latest operation that could fail or call. It stays `undefined` in the frame of a host function. */
  site: OperationSourceLocation | undefined = undefined;
  varargs: readonly Value[] = NO_VALUES;
  /** The values of the `return` statement, or the arguments of the tail call. */
  results: CallResults = NO_VALUES;
  tailCallee: Value = undefined;
  /** Whether this call replaced the frame of its caller. */
  isTailCall = false;
  /** Set if the function can pause (`compiler/pausing.ts`). */
  pauser: { readonly request: PauseRequest } | undefined = undefined;

  constructor(
    runtime: Runtime,
    parent: Frame | undefined,
    height: number,
    upvalues: readonly UpvalueBox[],
    slots: Slots,
    topLevelSlots: Slots,
  ) {
    this.runtime = runtime;
    this.parent = parent;
    this.depth = (parent === undefined ? 0 : parent.depth) + height;
    this.upvalues = upvalues;
    this.slots = slots;
    this.topLevelSlots = topLevelSlots;
    runtime.checkDepth(this.depth);
  }
}
