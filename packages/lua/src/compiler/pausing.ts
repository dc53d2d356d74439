/**
 * Pauses a run between two iterations of a loop, and resumes it. The loop returns `PAUSE_COMPLETION`, which the
 * statements around it pass on like a `return`. Each one that has work left adds a continuation for that work.
 *
 * An expression cannot pass on a completion. A function can therefore pause only if every call on the stack is a whole
 * statement, a tail call, or the only value of a declaration or of an assignment to a variable. Only the frames of
 * such functions have a `pauser`.
 */
import type { Frame, PauseRequest } from '../runtime/frame.ts';
import { BREAK_COMPLETION, NORMAL_COMPLETION, PAUSE_COMPLETION, type StatementCompletionCode } from './code.ts';

/** Finishes a statement, given the completion of the part of it that had paused. */
type Continuation = (completion: StatementCompletionCode) => StatementCompletionCode;

/** Runs the rest of a statement. `state` is what the statement had passed when it paused. */
type Rest<State> = (frame: Frame, state: State) => StatementCompletionCode;

export class Pauser {
  readonly request: PauseRequest;
  /** Innermost first. */
  continuations: Continuation[] = [];

  constructor(request: PauseRequest) {
    this.request = request;
  }

  /** Continues until the run ends or pauses again. */
  resume(): StatementCompletionCode {
    const pending = this.continuations;
    this.continuations = [];
    let completion: StatementCompletionCode = NORMAL_COMPLETION;
    for (const continuation of pending) {
      if (completion === PAUSE_COMPLETION) this.continuations.push(continuation);
      else completion = continuation(completion);
    }
    return completion;
  }
}

export function isPauseDue({ pauser }: Frame): boolean {
  return pauser !== undefined && pauser.request.isPauseDue;
}

export function pauseWith(frame: Frame, continuation: Continuation): StatementCompletionCode {
  (frame.pauser as Pauser).continuations.push(continuation);
  return PAUSE_COMPLETION;
}

/** Pauses a block, one of whose statements has paused. */
export function pauseBlock<State>(frame: Frame, rest: Rest<State>, state: State): StatementCompletionCode {
  return pauseWith(frame, (completion) => (completion === NORMAL_COMPLETION ? rest(frame, state) : completion));
}

/** Returns the completion of a loop whose body has not completed normally, or after whose body a pause is due. */
export function leaveLoop<State>(
  frame: Frame,
  completion: StatementCompletionCode,
  rest: Rest<State>,
  state: State,
): StatementCompletionCode {
  if (completion === NORMAL_COMPLETION || completion === PAUSE_COMPLETION) return pauseLoop(frame, rest, state);
  return completion === BREAK_COMPLETION ? NORMAL_COMPLETION : completion;
}

function pauseLoop<State>(frame: Frame, rest: Rest<State>, state: State): StatementCompletionCode {
  return pauseWith(frame, (completion) =>
    completion === NORMAL_COMPLETION ? rest(frame, state) : leaveLoop(frame, completion, rest, state),
  );
}
