/** Generates the fish completion script, with one line for each command and option. */
import type { CommandCompletion, ArgumentKind } from './completions.ts';

export function fishScript(commands: readonly CommandCompletion[]): string {
  const lines = commands.flatMap(({ name, about, options, argument }) => {
    const inside = `complete -c torc -n '__fish_seen_subcommand_from ${name}'`;
    return [
      `complete -c torc -n __fish_use_subcommand -a ${name} -d ${quoted(about)}`,
      ...options.map(
        (option) => `${inside} -l ${option.flag.slice(2)}${valueOf(option.accepts)} -d ${quoted(option.about)}`,
      ),
      ...(isFile(argument) || argument.kind === 'choice' ? [`${inside}${wordsOf(argument)}`] : []),
    ];
  });
  return `# Completion of torc for fish. For this shell: torc completion fish | source
complete -c torc -f
${lines.join('\n')}
`;
}

function valueOf(accepts: ArgumentKind): string {
  return accepts.kind === 'nothing' ? '' : ` -x${wordsOf(accepts)}`;
}

function wordsOf(accepts: ArgumentKind): string {
  if (accepts.kind === 'choice') return ` -a ${quoted(accepts.choices.join(' '))}`;
  if (accepts.kind === 'directory') return " -a '(__fish_complete_directories)'";
  return accepts.kind === 'file' ? " -a '(__fish_complete_path)'" : '';
}

function isFile({ kind }: ArgumentKind): boolean {
  return kind === 'file' || kind === 'directory';
}

function quoted(text: string): string {
  return `'${text.replaceAll(/['\\]/g, '\\$&')}'`;
}
