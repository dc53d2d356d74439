/** Generates the zsh completion script, including a description of each option. */
import type { CommandCompletion, OptionCompletion, ArgumentKind } from './completions.ts';

export function zshScript(commands: readonly CommandCompletion[]): string {
  const names = commands.map(({ name, about }) => `    ${quoted(`${name}:${about}`)}`);
  const cases = commands.map(({ name, options, argument }) => {
    const specs = [
      ...options.map(optionSpec),
      ...(argument.kind === 'nothing' ? [] : [`*:${name}:${actionOf(argument)}`]),
    ];
    return `    ${name}) _arguments \\\n${specs.map((spec) => `      ${quoted(spec)}`).join(' \\\n')} ;;`;
  });
  return `#compdef torc
# Completion of torc for zsh. For this shell: eval "$(torc completion zsh)"; or as a file _torc in a folder of $fpath.
_torc() {
  local -a commands
  commands=(
${names.join('\n')}
  )
  if (( CURRENT == 2 )); then
    _describe command commands
    return
  fi
  shift words
  (( CURRENT-- ))
  case $words[1] in
${cases.join('\n')}
  esac
}
if [[ $funcstack[1] == _torc ]]; then _torc "$@"; else compdef _torc torc; fi
`;
}

function optionSpec({ flag, about, accepts }: OptionCompletion): string {
  const text = about.replaceAll(/[[\]\\]/g, '\\$&');
  return accepts.kind === 'nothing' ? `${flag}[${text}]` : `${flag}[${text}]:${flag.slice(2)}:${actionOf(accepts)}`;
}

function actionOf(accepts: ArgumentKind): string {
  if (accepts.kind === 'choice') return `(${accepts.choices.join(' ')})`;
  if (accepts.kind === 'directory') return '_files -/';
  return accepts.kind === 'file' ? '_files' : ' ';
}

function quoted(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`;
}
