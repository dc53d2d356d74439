/**
 * A linearizability checker for any deterministic model. It searches for a sequential order of the calls that respects
 * real time, and in which the model gives every call the reply that was observed.
 *
 * It uses the backtracking algorithm of Wing and Gong, with memoization. A search state consists of the set of calls
 * ordered so far and the model's state, and each search state is visited only once.
 *
 * The simulator has its own checker. That one is faster, but supports only registers with unique values, and so cannot
 * check INCR, APPEND or MULTI.
 */

/**
 * One call in a history. Rejected calls are left out of histories. Its times are logical: they come from one counter
 * that increases with every event.
 */
export interface Call<Input> {
  readonly input: Input;
  readonly sent: number;
  /** Absent if the outcome is unknown. The call may then take effect at any time after `sent`, or never. */
  readonly answer?: { readonly at: number; readonly output: string };
}

/**
 * The sequential specification that a history is checked against. States and outputs are strings, so that they can be
 * compared by value.
 */
export interface Model<Input> {
  readonly initial: string;
  step(state: string, input: Input): { readonly state: string; readonly output: string };
}

export type LinearizationResult<Input> =
  | { readonly verdict: 'legal' }
  /** The search reached its limit on visited states before it found a verdict. */
  | { readonly verdict: 'undecided' }
  /**
   * The history is not linearizable. `stuck` is the first call whose reply cannot be explained by any order of the
   * calls.
   */
  | { readonly verdict: 'illegal'; readonly stuck: Call<Input> };

const MAX_STATES = 2_000_000;

/**
 * Searches for a linearization of the calls. The verdicts `legal` and `illegal` are exact. The cost is exponential in
 * the number of concurrent calls.
 */
export function findOrder<Input>(
  model: Model<Input>,
  history: readonly Call<Input>[],
  maxStates: number = MAX_STATES,
): LinearizationResult<Input> {
  const endOf = ({ answer }: Call<Input>): number => answer?.at ?? Number.MAX_SAFE_INTEGER;
  const calls = history.toSorted((a, b) => endOf(a) - endOf(b)).map((call, n) => ({ call, bit: 1n << BigInt(n) }));
  const visited = new Set<string>();
  const stack = [{ placed: 0n, state: model.initial }];
  let stuck: Call<Input> | undefined;
  for (let top = stack.pop(); top !== undefined; top = stack.pop()) {
    const { placed, state } = top;
    const left = calls.filter(({ bit }) => (placed & bit) === 0n);
    // `due` is the call with the earliest reply among those not yet placed in the linearization. Real-time order
    // requires it to be placed before any call that was sent after that reply.
    const due = left[0]?.call;
    if (due?.answer === undefined) return { verdict: 'legal' };
    if (stuck === undefined || endOf(due) > endOf(stuck)) stuck = due;
    // Try each remaining call as the next one in the linearization. The candidates are pushed in reverse, so that they
    // are popped in the order of their replies. Calls with an unknown outcome are popped last.
    for (const { call, bit } of left.reverse()) {
      if (call.sent > due.answer.at) continue;
      const next = model.step(state, call.input);
      if (call.answer !== undefined && call.answer.output !== next.output) continue;
      const name = `${(placed | bit).toString(32)} ${next.state}`;
      if (visited.has(name)) continue;
      if (visited.add(name).size > maxStates) return { verdict: 'undecided' };
      stack.push({ placed: placed | bit, state: next.state });
    }
  }
  return { verdict: 'illegal', stuck: stuck as Call<Input> };
}
