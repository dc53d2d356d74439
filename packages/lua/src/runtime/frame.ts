/** The state of one running function, and the call stack that these frames form. */
import type { Position } from './errors.ts';
import type { Value } from './values.ts';

/** An operation in the source text that can fail or call a function. */
export interface OperationSourceLocation extends Position {
  /** The name under which a function is called here, or `?`. */
  readonly calleeName: string;
  readonly isMethodCall: boolean;
  /** Describes an operand for error messages, as in `local 'x'`, if it has a name. */
  describeOperand(at: number): string | undefined;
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

/** The top-level variables of one run of a script that its functions use. */
export type Slots = (Value | UpvalueBox)[];

export const NO_UPVALUES: readonly UpvalueBox[] = [];
/** Never modified. */
export const NO_SLOTS: Slots = [];

/** The host of a run that can pause. It must clear the flag before it resumes the run. */
export interface PauseRequest {
  readonly isPauseDue: boolean;
}

export interface Frame {
  readonly parent: Frame | undefined;
  /** An estimate of the number of JavaScript stack frames that this call and its callers use. */
  readonly depth: number;
  /** The latest operation that could fail or call. It stays `undefined` in the frame of a host function. */
  readonly site: OperationSourceLocation | undefined;
  /** Whether this call replaced the frame of its caller. */
  readonly isTailCall: boolean;
}
