/**
 * Makes an iteration end at once when its consumer cancels it, as a stream does. A generator alone queues `return` and
 * `throw` behind a pending `next`, which may wait forever. `interrupt` must make that `next` end.
 */
export function cancellable<T>(
  values: AsyncGenerator<T, void, undefined>,
  interrupt: () => void,
): AsyncGenerator<T, void, undefined> {
  const [end, fail] = [values.return.bind(values), values.throw.bind(values)];
  values.return = (result) => {
    interrupt();
    return end(result);
  };
  values.throw = (error: unknown) => {
    interrupt();
    return fail(error);
  };
  return values;
}
