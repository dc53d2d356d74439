/** Selects steps by name, feature, file or shard. Only `withPrerequisites` adds the steps that these need. */
import type { Step } from './step.ts';
import { expectedSeconds, type TimesByStep } from './times.ts';

export class UsageError extends Error {}

/**
 * Returns the named steps in the order of `all`. `gate:simulated/cache` names one feature of the step `gate:simulated`.
 * Throws if a name matches no step.
 */
export function selectByName(all: readonly Step[], names: readonly string[]): readonly Step[] {
  const select = (wanted: readonly string[]): readonly Step[] => {
    const matches = (step: Step): boolean => wanted.some((name) => hasPrefix(step.name, name));
    return all.flatMap((step) => {
      if (matches(step)) return [step];
      if (!step.name.endsWith(':simulated')) return [];
      return withFiles([step], (file) => matches({ ...step, name: `${step.name}/${featureOf(file)}` }));
    });
  };
  const unknown = names.find((name) => select([name]).length === 0);
  if (unknown !== undefined) throw new UsageError(`unknown step "${unknown}"; \`npm test -- --list\` lists them`);
  return select(names);
}

function hasPrefix(stepName: string, prefix: string): boolean {
  return stepName.startsWith(prefix) && /^($|[:/])/.test(stepName.slice(prefix.length));
}

/** A test's feature is its folder in `tests/simulated` or `tests/process`. That of a unit test is its package. */
export function featureOf(file: string): string {
  return /^(?:tests\/\w+|packages)\/([^/]+)\//.exec(file)?.[1] ?? 'tools';
}

/** Limits `steps` to the tests of these features. Throws if one of them has no test there. */
export function selectByFeature(steps: readonly Step[], features: readonly string[]): readonly Step[] {
  const known = new Set(steps.flatMap(({ files = [] }) => files.map(featureOf)));
  const unknown = features.find((feature) => !known.has(feature));
  if (unknown !== undefined) {
    throw new UsageError(`the selected steps have no feature "${unknown}", only: ${[...known].sort().join(', ')}`);
  }
  return withFiles(steps, (file) => features.includes(featureOf(file)));
}

/** Limits `steps` to these test files, whose paths are relative to the root. Throws if one is in no step. */
export function selectByFile(steps: readonly Step[], files: readonly string[]): readonly Step[] {
  const unknown = files.find((file) => !steps.some((step) => step.files?.includes(file)));
  if (unknown !== undefined) throw new UsageError(`${unknown} is not a test file; to run a folder, use --feature`);
  return withFiles(steps, (file) => files.includes(file));
}

function withFiles(steps: readonly Step[], isWanted: (file: string) => boolean): readonly Step[] {
  return steps
    .map((step) => ({ ...step, files: step.files?.filter(isWanted) ?? [] }))
    .filter(({ files }) => files.length > 0);
}

/** Divides `steps` into N parts of similar duration, and returns part K. `shard` is `K/N`, and K starts at 1. */
export function selectShard(steps: readonly Step[], shard: string, times: TimesByStep): readonly Step[] {
  const [number = 0, count = 0] = /^(\d{1,4})\/(\d{1,4})$/.exec(shard)?.slice(1).map(Number) ?? [];
  if (number < 1 || number > count) throw new UsageError(`--shard needs K/N with K from 1 to N, not "${shard}"`);
  const totalsSeconds = new Array<number>(count).fill(0);
  const chosen = new Set<Step>();
  // Not every checkout has the compatibility checks, so they go to the first shard and do not affect the division.
  const shared = steps.filter(({ budget }) => budget !== 'compatibility');
  for (const step of shared.toSorted((a, b) => expectedSeconds(b, times) - expectedSeconds(a, times))) {
    const leastSeconds = Math.min(...totalsSeconds);
    const index = totalsSeconds.indexOf(leastSeconds);
    totalsSeconds[index] = leastSeconds + expectedSeconds(step, times);
    if (index === number - 1) chosen.add(step);
  }
  return steps.filter((step) => (shared.includes(step) ? chosen.has(step) : number === 1));
}

/** Returns `chosen` and its direct and indirect prerequisites, in the order of `all`. */
export function withPrerequisites(all: readonly Step[], chosen: readonly Step[]): readonly Step[] {
  const byName = new Map(chosen.map((step) => [step.name, step]));
  // The iteration also visits the entries that it adds.
  for (const { needs } of byName.values()) {
    for (const step of all) if (needs.includes(step.name) && !byName.has(step.name)) byName.set(step.name, step);
  }
  return all.flatMap(({ name }) => byName.get(name) ?? []);
}
