/** Runs Lua source on a new machine, for tests. */
import { Machine } from '../src/machine.ts';
import type { ResourceBudget } from '../src/runtime/meter.ts';
import { resultListOf, type Value } from '../src/runtime/values.ts';

export function evaluate(
  source: string,
  budget: ResourceBudget = {},
  machine: Machine = new Machine(),
): readonly Value[] {
  return resultListOf(machine.run(machine.compile(source, 'user_script'), budget));
}
