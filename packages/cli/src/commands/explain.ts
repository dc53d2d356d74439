/** `torc explain`: traces a read of a key and, on a ring, shows the key's replicas. */
import process from 'node:process';
import { replyText } from '@torc/server/net/ask-server';
import { ErrorReply } from '@torc/wire/resp/reply';
import { Command } from 'commander';
import { toJsonBytes } from '@torc/server/bytes-text';
import { sendCommandToNode } from '../ask-node.ts';
import { addKeyOptions, parseKeyArgument, type KeyCommandFlags } from '../flags/data-flags.ts';
import { EXIT_FAILED, runAndPrintExpectedErrors } from '../keys/with-store.ts';
import { printJson } from '../print-json.ts';
import { addExamples } from '../command-help.ts';

export function explainCommand(): Command {
  const command = new Command('explain')
    .summary('trace a read of a key, and show its replicas')
    .description('Trace a read of a key: the version on each replica, the tables searched, and the time taken.')
    .argument('<key>');
  addKeyOptions(command);
  addExamples(command, {
    examples: [
      ['torc explain greeting', ''],
      ['torc explain greeting --json | jq -r .lines[]', ''],
    ],
  });
  return command.action((key: string, flags: KeyCommandFlags) => runAndPrintExpectedErrors(() => explain(key, flags)));
}

async function explain(name: string, flags: KeyCommandFlags): Promise<number> {
  const key = parseKeyArgument(name, flags);
  const { level, json } = flags;
  const reply = await sendCommandToNode(flags, [
    'TORC.EXPLAIN',
    key,
    ...(level === undefined ? [] : ['LEVEL', String(level)]),
  ]);
  if (reply instanceof ErrorReply) {
    process.stderr.write(`torc: ${reply.text}\n`);
    return EXIT_FAILED;
  }
  const lines = Array.isArray(reply) ? reply.map(replyText) : [];
  if (json) printJson({ key: toJsonBytes(key), lines });
  else process.stdout.write(lines.map((line) => `${line}\n`).join(''));
  return 0;
}
