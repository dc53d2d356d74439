/** Records `--maxmemory` and `--maxmemory-policy` at each start, so that the next start can tell what has changed. */
import type { Engine } from '@torc/storage/engine';
import {
  STATE_MAXMEMORY_FLAG,
  STATE_MAXMEMORY_FLAGS_GIVEN,
  STATE_MAXMEMORY_POLICY_FLAG,
} from '@torc/storage/state-variable-ids';
import { type Budget, EVICTION_POLICIES, type EvictionPolicy, NO_BUDGET } from './budget.ts';

/** A flag that was not given is undefined. One that was given counts even if it has the default value. */
export interface BudgetFlags {
  readonly maxBytes?: number | undefined;
  readonly policy?: EvictionPolicy | undefined;
}

/** The bits of `STATE_MAXMEMORY_FLAGS_GIVEN`. */
const GIVEN = { maxBytes: 1, policy: 2, isRecorded: 4 };

/**
 * Returns the settings that this start changes. Removing a flag restores the default, unless the `current` setting has
 * been changed in the meantime.
 */
export function changedBudgetFlags(flags: BudgetFlags, current: Budget, engine: Pick<Engine, 'state'>): BudgetFlags {
  const recorded: Budget = {
    maxBytes: engine.state(STATE_MAXMEMORY_FLAG),
    policy: EVICTION_POLICIES[engine.state(STATE_MAXMEMORY_POLICY_FLAG)] ?? NO_BUDGET.policy,
  };
  // Without a record, assume that the same flags were given, so that an upgrade does not undo CONFIG SET.
  const givenBits = engine.state(STATE_MAXMEMORY_FLAGS_GIVEN) || givenBitsOf(flags);
  const changed = <Name extends keyof Budget>(name: Name): BudgetFlags[Name] => {
    const [flag, last]: BudgetFlags[Name][] = [flags[name], recorded[name]];
    const wasDefault = last === NO_BUDGET[name];
    if (flag === undefined) return !wasDefault && current[name] === last ? NO_BUDGET[name] : undefined;
    const wasGiven = !wasDefault || (givenBits & GIVEN[name]) !== 0;
    return wasGiven && flag === last ? undefined : flag;
  };
  return { maxBytes: changed('maxBytes'), policy: changed('policy') };
}

export function recordBudgetFlags(flags: BudgetFlags, engine: Pick<Engine, 'state' | 'setStates'>): void {
  const states = [
    [STATE_MAXMEMORY_FLAG, flags.maxBytes ?? NO_BUDGET.maxBytes],
    [STATE_MAXMEMORY_POLICY_FLAG, EVICTION_POLICIES.indexOf(flags.policy ?? NO_BUDGET.policy)],
    [STATE_MAXMEMORY_FLAGS_GIVEN, givenBitsOf(flags)],
  ] as const;
  const changed = states.filter(([id, value]) => engine.state(id) !== value);
  if (changed.length > 0) engine.setStates(changed);
}

function givenBitsOf({ maxBytes, policy }: BudgetFlags): number {
  return GIVEN.isRecorded | (maxBytes === undefined ? 0 : GIVEN.maxBytes) | (policy === undefined ? 0 : GIVEN.policy);
}
