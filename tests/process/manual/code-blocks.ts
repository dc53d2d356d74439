/** Extracts commands, programs and their expected output from the code blocks of the documentation. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../../../tools/root.ts';
import { filesUnder } from '../../../tools/source/files.ts';

export interface CodeBlock {
  readonly page: string;
  /** The location of the code block, such as `README.md:42`. */
  readonly at: string;
  readonly language: string;
  readonly lines: readonly string[];
}

export interface DocumentedCommand {
  readonly command: string;
  /** The expected output, if the command's trailing comment quotes it. */
  readonly prints: string | undefined;
}

/**
 * Pages whose code blocks are skipped. The API pages contain declarations, and the format and protocol pages contain
 * byte dumps. The checkpoint and upgrade pages are run by `tests/process/backup/checkpoints.nightly.test.ts`, and
 * the backup page by `tests/process/backup/standalone.extended.test.ts`.
 */
const NOT_HERE =
  /^docs\/(api|internals\/formats|internals\/protocols)\/|^docs\/operating\/(backup|checkpoints|upgrade)\.md$/;

/** The pages that `documents.gate.test.ts` runs. `documents.nightly.test.ts` runs all others. */
export const FIRST_PAGES = ['README.md', 'docs/start/tutorial.md'] as const;

/** Commands that are skipped, each with a reason. The test fails if a pattern matches no documented command. */
export const NOT_RUN: readonly (readonly [command: RegExp, why: string])[] = [
  [/^npm (test|run test:)/, 'this is one of its tests'],
  [/ autoscale demo/, 'tests/process/autoscale/demo.nightly.test.ts runs it'],
  [/^npm run pack/, 'tests/process/package/pack.gate.test.ts packs and installs the tarball'],
  [/^npm install --global/, 'tests/process/package/pack.nightly.test.ts runs it'],
  [/^(cp|systemctl|journalctl) /, 'needs systemd: tests/process/deployment/packaging.nightly.test.ts checks the unit'],
  [/^docker /, 'needs Docker: tests/process/deployment/packaging.nightly.test.ts runs what the Dockerfile runs'],
  [/^torc (inspect|fsck) \/var/, 'needs the directory of a stopped node: tests/process/cli/offline.extended.test.ts'],
];

/** Scripts that take minutes, with their subcommands. They are run with `--help`, which only checks their options. */
export const TAKES_MINUTES: RegExp = /^npm run (crash|bugs|sim:soak|sim|bench|nemesis|growth)\b( -- [a-z]+)?/;

export function isRun({ command }: DocumentedCommand): boolean {
  return !TAKES_MINUTES.test(command) && !NOT_RUN.some(([pattern]) => pattern.test(command));
}

/** Returns the code blocks of the README and the manual. */
export function documentedCodeBlocks(): readonly CodeBlock[] {
  const pages = filesUnder('docs', '.md').filter((path) => !NOT_HERE.test(path));
  return ['README.md', ...pages].flatMap((path) => {
    const text = readFileSync(join(root, path), 'utf8');
    return [...text.matchAll(/^```(\w*)\n(.*?)^```$/gms)].map(({ 1: language = '', 2: body = '', index }) => {
      const line = text.slice(0, index).split('\n').length;
      return {
        page: path,
        at: `${path}:${line}`,
        language,
        lines: body.split('\n').filter((one) => one.trim() !== ''),
      };
    });
  });
}

const COMMAND = /^(\$ |[A-Z_]+=\S* ?|torc |npm |npx |node |node_modules\/|redis-cli |curl |docker )/;

/**
 * Returns the shell commands in a code block. The result is empty for drawings, tables and file contents, and for
 * blocks marked `bash`, which hold commands for several hosts.
 */
export function commandsOf({ language, lines }: CodeBlock): readonly DocumentedCommand[] {
  if (language !== 'sh' && (language !== '' || !COMMAND.test(lines[0] ?? ''))) return [];
  const isSession = lines[0]?.startsWith('$ ') === true;
  const joined = lines
    .join('\n')
    .replaceAll(/\\\n */g, '')
    .split('\n');
  const typed = isSession ? joined.filter((line) => line.startsWith('$ ')) : joined;
  const commands: DocumentedCommand[] = [];
  // A background job and the lines up to its `wait` are joined into one command, so that they run in one shell.
  let job = '';
  for (const line of typed) {
    const [words = '', about = ''] = line.replace(/^\$ /, '').split(/ +# /);
    const command = job + words.trim();
    job = command.endsWith('&') || (job !== '' && !words.startsWith('wait')) ? `${command}\n` : '';
    if (job === '') commands.push({ command, prints: /^"([^"]*)"/.exec(about)?.[1] });
  }
  if (job !== '') throw new Error(`no line waits for ${job}`);
  return commands;
}

/** A block marked `redis` is one redis-cli connection: commands after `> `, each followed by its reply. */
export function redisSessionOf({ lines }: CodeBlock): { readonly commands: string[]; readonly replies: string[] } {
  return {
    commands: lines.filter((line) => line.startsWith('> ')).map((line) => line.slice(2)),
    replies: lines.filter((line) => !line.startsWith('> ')),
  };
}

/** Returns a program's expected output, taken from the comments that follow its `console.log` calls. */
export function expectedOutputOf({ lines }: CodeBlock): readonly string[] {
  return lines.flatMap((line) => /console\.log\(.*\); \/\/ (.*)$/.exec(line)?.[1] ?? []);
}
