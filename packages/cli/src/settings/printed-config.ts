/** The settings in force as a file that `--config` takes, each with where it comes from. */
import type { SettingGroup } from './start-settings.ts';
import type { Settled } from './settled.ts';
import { tomlLine } from './toml-line.ts';

export function printedConfig(groups: readonly SettingGroup[], settled: readonly Settled[]): string {
  const parts = groups.map(({ title, settings }) => {
    const lines = settings.map(({ name }) => lineOf(settled.find(({ setting }) => setting.name === name)));
    const width = Math.max(...lines.map(([value]) => (value.length > WIDEST ? 0 : value.length)));
    return `\n# ${title}\n${lines.map(([value, where]) => `${value.padEnd(width)}  # ${where}\n`).join('')}`;
  });
  return `# The settings of torc start. A flag wins over the environment, that over a file, that over the default.\n${parts.join('')}`;
}

/** A longer value does not push the remarks of the others away. */
const WIDEST = 48;

function lineOf(one: Settled | undefined): readonly [value: string, where: string] {
  if (one === undefined) return ['', ''];
  const { setting, text, where } = one;
  if (text === undefined) return [`# ${setting.name} = …`, 'not set'];
  if (setting.isSecret === true) return [`# ${setting.name} = …`, `set, and not shown: ${where}`];
  return [tomlLine(setting, text), where];
}
