/** Appends runnable examples, notes and exit codes to a command's help. */
import { Help, type Command } from 'commander';
import { exitCodeHelp } from './exit-codes.ts';

export interface CommandHelp {
  /** Pairs of a shell command and its description. */
  readonly examples: readonly (readonly [line: string, about: string])[];
  readonly notes?: readonly string[];
}

const WIDTH = 80;
const WIDEST_EXAMPLE = 44;

export function addExamples(command: Command, { examples, notes = [] }: CommandHelp): void {
  const width = Math.max(...examples.map(([line]) => (line.length > WIDEST_EXAMPLE ? 0 : line.length)));
  const lines = examples.map(([line, about]) => `  ${line.padEnd(about === '' ? 0 : width)}  ${about}`.trimEnd());
  const paragraphs = [...notes, exitCodeHelp(command.name())].map(wrapText);
  command.addHelpText('after', ['', boldHeading('Examples:'), ...lines, '', paragraphs.join('\n\n')].join('\n'));
}

/** Makes a heading bold. Commander strips the escape codes when colours are disabled. */
export function boldHeading(text: string): string {
  return `\u001b[1m${text}\u001b[0m`;
}

/** Uses bold headings, and omits the redundant "(default: false)" from boolean flags. */
export const HELP_STYLE: Partial<Help> = {
  styleTitle: boldHeading,
  optionDescription: (option) => new Help().optionDescription(option).replace(' (default: false)', ''),
};

export function wrapText(text: string): string {
  return new Help().boxWrap(text, WIDTH);
}
