/** `torc info`: prints a node's reply to `INFO`. */
import process from 'node:process';
import { ErrorReply } from '@torc/wire/resp/reply';
import { Command } from 'commander';
import { AskError } from '@torc/server/net/ask-server';
import { sendCommandToNode } from '../ask-node.ts';
import { addDataCommandOptions, type DataCommandFlags } from '../flags/data-flags.ts';
import { EXIT_FAILED, runAndPrintExpectedErrors } from '../keys/with-store.ts';
import { printJson } from '../print-json.ts';
import { addExamples } from '../command-help.ts';

type Sections = Readonly<Record<string, Readonly<Record<string, string>>>>;

export function infoCommand(): Command {
  const command = new Command('info')
    .summary('show the statistics of one node')
    .description('Print the INFO statistics of one node: memory, connections, tables and cache hits.')
    .argument(
      '[section]',
      'section to print, such as torc, memory or stats; "all" includes the sections that are hidden by default',
    );
  addDataCommandOptions(command);
  addExamples(command, {
    examples: [
      ['torc info', ''],
      ['torc info torc', 'statistics specific to Torc'],
      ['torc info memory --json | jq .memory.used_memory', ''],
    ],
  });
  return command.action((section: string | undefined, flags: DataCommandFlags) =>
    runAndPrintExpectedErrors(() => info(section, flags)),
  );
}

async function info(section: string | undefined, flags: DataCommandFlags): Promise<number> {
  const text = await infoText(flags, section === undefined ? [] : [section]);
  if (text === '') {
    const known = Object.keys(sectionsOf(await infoText(flags, ['everything'])));
    process.stderr.write(`torc: unknown section ${String(section)}; the sections are ${known.join(', ')}\n`);
    return EXIT_FAILED;
  }
  if (flags.json) printJson(sectionsOf(text));
  else process.stdout.write(text.replaceAll('\r\n', '\n'));
  return 0;
}

async function infoText(flags: DataCommandFlags, sections: readonly string[]): Promise<string> {
  const reply = await sendCommandToNode(flags, ['INFO', ...sections]);
  if (reply instanceof Uint8Array) return Buffer.from(reply).toString('utf8');
  throw new AskError(`INFO failed: ${reply instanceof ErrorReply ? reply.text : JSON.stringify(reply)}`);
}

/** Parses an INFO reply: each section is a heading such as `# Memory`, followed by `name:value` lines. */
function sectionsOf(text: string): Sections {
  const sections = text.split(/^# /m).filter((part) => part.trim() !== '');
  return Object.fromEntries(
    sections.map((part) => {
      const [title = '', ...lines] = part.split('\r\n').filter((line) => line !== '');
      const fields = lines.map((line) => [line.slice(0, line.indexOf(':')), line.slice(line.indexOf(':') + 1)]);
      return [title.toLowerCase(), Object.fromEntries(fields) as Readonly<Record<string, string>>];
    }),
  );
}
