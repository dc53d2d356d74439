/**
 * Generates the bash completion script. It completes words without descriptions, and file names for arguments that take
 * a path. Compatible with bash 3.2.
 */
import type { CommandCompletion, ArgumentKind } from './completions.ts';

export function bashScript(commands: readonly CommandCompletion[]): string {
  const names = commands.map(({ name }) => name).join(' ');
  const values = commands.flatMap(({ name, options }) =>
    options.flatMap(({ flag, accepts }) =>
      accepts.kind === 'nothing' ? [] : [`    '${name} ${flag}') ${wordsOf(accepts)}; return ;;`],
    ),
  );
  const rest = commands.map(({ name, options, argument }) => {
    const flags = `_torc_words '${options.map(({ flag }) => flag).join(' ')}'`;
    if (argument.kind === 'nothing' || argument.kind === 'text') return `    ${name}) ${flags} ;;`;
    return `    ${name}) case "$word" in -*) ${flags} ;; *) ${wordsOf(argument)} ;; esac ;;`;
  });
  return `# Completion of torc for bash. For this shell: eval "$(torc completion bash)"
_torc_words() { COMPREPLY=($(compgen -W "$1" -- "$word")); }
_torc_files() {
  local IFS=$'\\n'
  compopt -o filenames 2>/dev/null
  COMPREPLY=($(compgen "$1" -- "$word"))
}
_torc() {
  local word="\${COMP_WORDS[COMP_CWORD]}" before="\${COMP_WORDS[COMP_CWORD-1]}" command="\${COMP_WORDS[1]}"
  COMPREPLY=()
  if [ "$COMP_CWORD" -eq 1 ]; then _torc_words '${names} --help --version'; return; fi
  case "$command $before" in
${values.join('\n')}
  esac
  case "$command" in
${rest.join('\n')}
  esac
}
complete -F _torc torc
`;
}

function wordsOf(accepts: ArgumentKind): string {
  if (accepts.kind === 'choice') return `_torc_words '${accepts.choices.join(' ')}'`;
  if (accepts.kind === 'directory') return '_torc_files -d';
  return accepts.kind === 'file' ? '_torc_files -f' : ':';
}
