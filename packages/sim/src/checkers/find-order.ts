/**
 * A linearizability checker for any deterministic model. It searches for a sequential order of the calls that respects
 * real time, and in which the model gives every call the reply that was observed.
 *
 * It uses the backtracking algorithm of Wing and Gong, with memoization. A search state consists of the set of calls
 * ordered so far and the model's state, and each search state is visited only once.
 *
 * `linearizability.ts` is faster, but supports only registers with unique values, and so cannot check INCR, APPEND,
 * MULTI or collections.
 */

/**
 * One call in a history. Rejected calls are left out of histories. Its times are logical: they come from one counter
 * that increases with every event.
 */
export interface RecordedCall<Input> {
  readonly input: Input;
  readonly sent: number;
  /** Absent if the outcome is unknown. The call may then take effect at any time after `sent`, or never. */
  readonly answer?: { readonly at: number; readonly output: string };
}

/** The sequential specification that a history is checked against. Its states are immutable. */
export interface SequentialModel<State, Input> {
  readonly initial: State;
  step(state: State, input: Input): { readonly state: State; readonly output: string };
  /** Equal states must have equal texts. */
  textOf(state: State): string;
  /** The states that can follow without any call, such as by the expiry of a key. */
  spontaneousSteps?(state: State): readonly State[];
}

/** The point at which the longest legal order ends. */
interface DeadEnd<State, Input> {
  /** The first call whose reply cannot be explained by any order of the calls. */
  readonly stuck: RecordedCall<Input>;
  readonly state: State;
  /** The calls that real time allows to come next. */
  readonly candidates: readonly RecordedCall<Input>[];
}

export type LinearizationResult<State, Input> =
  | { readonly verdict: 'legal' }
  /** The search reached its limit on visited states before it found a verdict. */
  | { readonly verdict: 'undecided' }
  | ({ readonly verdict: 'illegal' } & DeadEnd<State, Input>);

const MAX_STATES = 2_000_000;

/**
 * Searches for a linearization of the calls. The verdicts `legal` and `illegal` are exact. The cost is exponential in
 * the number of concurrent calls.
 */
export function findLinearizableOrder<State, Input>(
  model: SequentialModel<State, Input>,
  history: readonly RecordedCall<Input>[],
  maxStates: number = MAX_STATES,
): LinearizationResult<State, Input> {
  const endOf = ({ answer }: RecordedCall<Input>): number => answer?.at ?? Number.MAX_SAFE_INTEGER;
  const calls = history.toSorted((a, b) => endOf(a) - endOf(b)).map((call, n) => ({ call, bit: 1n << BigInt(n) }));
  const visited = new Set<string>();
  const stack = [{ placed: 0n, state: model.initial }];
  let deadEnd: DeadEnd<State, Input> | undefined;
  let furthest = { dueAt: -Infinity, left: Infinity };
  for (let top = stack.pop(); top !== undefined; top = stack.pop()) {
    const { placed, state } = top;
    const left = calls.filter(({ bit }) => (placed & bit) === 0n);
    // `due` is the call with the earliest reply among those not yet placed in the linearization. Real-time order
    // requires it to be placed before any call that was sent after that reply.
    const due = left[0]?.call;
    if (due?.answer === undefined) return { verdict: 'legal' };
    const name = `${placed.toString(32)} ${model.textOf(state)}`;
    if (visited.has(name)) continue;
    if (visited.add(name).size > maxStates) return { verdict: 'undecided' };
    const dueAt = due.answer.at;
    const candidates = left.filter(({ call }) => call.sent <= dueAt);
    if (dueAt > furthest.dueAt || (dueAt === furthest.dueAt && left.length < furthest.left)) {
      furthest = { dueAt, left: left.length };
      deadEnd = { stuck: due, state, candidates: candidates.map(({ call }) => call) };
    }
    // The successors are pushed in reverse, so that calls are tried in the order of their replies, then the calls with
    // an unknown outcome, and then the spontaneous steps.
    for (const next of model.spontaneousSteps?.(state) ?? []) stack.push({ placed, state: next });
    for (const { call, bit } of candidates.reverse()) {
      const next = model.step(state, call.input);
      if (call.answer === undefined || call.answer.output === next.output) {
        stack.push({ placed: placed | bit, state: next.state });
      }
    }
  }
  return { verdict: 'illegal', ...(deadEnd as DeadEnd<State, Input>) };
}
