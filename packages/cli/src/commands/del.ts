/** `torc del`: deletes keys independently of each other, and reports those that did not exist. */
import process from 'node:process';
import type { BatchResult } from '@torc/client/api/store';
import { Command } from 'commander';
import { toJsonBytes, quoteBytes } from '@torc/server/bytes-text';
import { addKeyOptions, parseKeyArgument, type KeyCommandFlags } from '../flags/data-flags.ts';
import { formatErrorLine, EXIT_FAILED, withStoreConnection } from '../keys/with-store.ts';
import { printJson } from '../print-json.ts';
import { countWithNounText } from '../table.ts';
import { addExamples } from '../command-help.ts';

/** Keys per batch. */
const BATCH_KEYS = 1000;
const BATCH_MS = 30_000;

export function delCommand(): Command {
  const command = new Command('del')
    .summary('delete keys')
    .description('Delete keys. Each key is deleted separately, so one failure does not stop the others.')
    .argument('<keys...>');
  addKeyOptions(command);
  addExamples(command, {
    examples: [
      ['torc del greeting', ''],
      ['torc del code backup --json', ''],
      ['torc scan --prefix tmp: --hex | xargs -r torc del --hex', 'delete by prefix'],
    ],
  });
  return command.action(del);
}

async function del(names: readonly string[], flags: KeyCommandFlags): Promise<void> {
  await withStoreConnection(flags, async (store) => {
    const keys = names.map((name) => parseKeyArgument(name, flags));
    const options = { timeoutMs: BATCH_MS, ...(flags.level === undefined ? {} : { level: flags.level }) };
    const results: BatchResult[] = [];
    for (let from = 0; from < keys.length; from += BATCH_KEYS) {
      const operations = keys.slice(from, from + BATCH_KEYS).map((key) => ({ do: 'delete', key }) as const);
      results.push(...(await store.batch(operations, options)));
    }
    const outcomes = results.map(outcomeOf);
    if (flags.json) printJson(keys.map((key, at) => ({ key: toJsonBytes(key), ...outcomes[at] })));
    else print(keys, outcomes);
    return outcomes.every(({ outcome }) => outcome === 'deleted') ? 0 : EXIT_FAILED;
  });
}

interface Outcome {
  readonly outcome: 'deleted' | 'absent' | 'failed';
  readonly error?: string;
}

function outcomeOf(result: BatchResult): Outcome {
  if (result.do === 'failed') return { outcome: 'failed', error: formatErrorLine(result.error) };
  return { outcome: result.do === 'delete' && result.removed ? 'deleted' : 'absent' };
}

function print(keys: readonly Uint8Array[], outcomes: readonly Outcome[]): void {
  const deleted = outcomes.filter(({ outcome }) => outcome === 'deleted').length;
  process.stdout.write(`deleted ${countWithNounText(deleted, 'key')}\n`);
  for (const [at, { outcome, error }] of outcomes.entries()) {
    if (outcome === 'deleted') continue;
    const name = quoteBytes(keys[at] as Uint8Array);
    process.stderr.write(
      `torc: ${name} ${error === undefined ? 'does not exist' : `could not be deleted: ${error}`}\n`,
    );
  }
}
