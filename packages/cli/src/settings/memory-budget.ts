/** Applies the memory limit of the machine or container to the setting `memory`. */
import { loweredMemoryBudget, RUNTIME_OVERHEAD_BYTES } from '@torc/server/process/memory-limit';
import { sizeText } from '../flags/flag-values.ts';
import { type RawSettingsBySource, type ResolvedSettings, resolveSettings, sourceOf } from './resolve-settings.ts';
import type { Setting, StartOptions } from './setting.ts';

/** Like `resolveSettings`, but lowers the default of `memory`, and thereby that of `memtable`, to fit `limitBytes`. */
export function resolveWithinMemoryLimit(
  settings: readonly Setting[],
  given: RawSettingsBySource,
  limitBytes: number,
): ResolvedSettings {
  const unlimited = resolveSettings(settings, given);
  const memtableBytes = sourceOf(unlimited, 'memtable') === 'default' ? 0 : unlimited.options.engine?.memtableBytes;
  const budgetBytes = loweredMemoryBudget(limitBytes, memtableBytes);
  if (budgetBytes === undefined || sourceOf(unlimited, 'memory') !== 'default') return unlimited;
  const entry = { text: sizeText(budgetBytes), where: `default for a memory limit of ${sizeText(limitBytes)}` };
  return resolveSettings(settings, { ...given, file: new Map(given.file).set('memory', entry) });
}

export function memoryLimitWarnings({ engine }: StartOptions, limitBytes: number): readonly string[] {
  const { memoryBytes = 0 } = engine ?? {};
  const neededBytes = memoryBytes + RUNTIME_OVERHEAD_BYTES;
  if (neededBytes <= limitBytes) return [];
  const canLower = memoryBytes > (loweredMemoryBudget(limitBytes) ?? 0);
  return [
    `--memory ${sizeText(memoryBytes)} does not fit the memory limit of ${sizeText(limitBytes)}, so the node may be killed under load: give the machine or container at least ${sizeText(neededBytes)}${canLower ? ', or lower --memory' : ''}`,
  ];
}
