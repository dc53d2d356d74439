/** Runs Lua source on a new machine, for tests. */
import { LuaInterpreter } from '../src/machine.ts';
import type { ResourceBudget } from '../src/runtime/meter.ts';
import { resultListOf, type Value } from '../src/runtime/values.ts';

export function evaluate(
  source: string,
  budget: ResourceBudget = {},
  machine: LuaInterpreter = new LuaInterpreter(),
): readonly Value[] {
  return resultListOf(machine.run(machine.compile(source, 'user_script'), budget));
}
