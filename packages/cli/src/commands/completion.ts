/** `torc completion`: prints a shell completion script for commands, options and their values. */
import process from 'node:process';
import { Argument, Command } from 'commander';
import { bashScript } from '../completion/bash-script.ts';
import { completionsOf, type CommandCompletion } from '../completion/completions.ts';
import { fishScript } from '../completion/fish-script.ts';
import { zshScript } from '../completion/zsh-script.ts';
import { addExamples } from '../command-help.ts';

const SCRIPTS: Readonly<Record<'bash' | 'zsh' | 'fish', (commands: readonly CommandCompletion[]) => string>> = {
  bash: bashScript,
  zsh: zshScript,
  fish: fishScript,
};

export function completionCommand(program: Command): Command {
  const command = new Command('completion')
    .summary('print a shell completion script')
    .description('Print a script for your shell to complete commands, options and their values.')
    .addArgument(new Argument('<shell>').choices(Object.keys(SCRIPTS)));
  addExamples(command, {
    examples: [
      ['eval "$(torc completion bash)"', 'enable completion in bash; add to ~/.bashrc to keep it'],
      ['torc completion zsh', 'print the zsh script; eval it in ~/.zshrc, after compinit'],
      ['torc completion fish', 'save as ~/.config/fish/completions/torc.fish'],
    ],
  });
  return command.action((shell: keyof typeof SCRIPTS) => {
    process.stdout.write(SCRIPTS[shell](completionsOf(program)));
  });
}
