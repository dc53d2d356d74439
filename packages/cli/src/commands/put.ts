/** `torc put`: writes a value, given as an argument or on standard input. */
import process from 'node:process';
import { TorcError } from '@torc/client/api/errors';
import { Context } from '@torc/client/api/context';
import type { PutOptions } from '@torc/client/api/store';
import { MAX_CONFIGURABLE_VALUE_BYTES } from '@torc/server/serve-defaults';
import { Command, InvalidArgumentError } from 'commander';
import { toJsonBytes } from '@torc/server/bytes-text';
import { addKeyOptions, parseKeyArgument, type KeyCommandFlags } from '../flags/data-flags.ts';
import { withStoreConnection } from '../keys/with-store.ts';
import { printJson } from '../print-json.ts';
import { addExamples } from '../command-help.ts';
import { parseDuration, sizeText } from '../flags/flag-values.ts';

interface PutFlags extends KeyCommandFlags {
  readonly ttl?: number;
  readonly context?: Context;
}

export function putCommand(): Command {
  const command = new Command('put')
    .summary('store a value')
    .description(
      'Store a value. The value is on disk when the command returns; on a ring, on as many replicas as --level requires.',
    )
    .argument('<key>')
    .argument('[value]', 'the value as text; if omitted or -, it is read from standard input')
    .option(
      '--ttl <time>',
      'time to live, such as 500ms, 30s, 10m, 12h or 7d; a plain number means seconds',
      parseDuration,
    )
    .option(
      '--context <hex>',
      'the "context" field printed by "torc get --json"; the write replaces only the versions returned by that read',
      parseContext,
    );
  addKeyOptions(command);
  addExamples(command, {
    examples: [
      ['torc put greeting hello', ''],
      ['torc put code 42 --ttl 10m', 'expires after ten minutes'],
      ['tar cz ./notes | torc put backup', 'store a binary value (at most 16 MiB)'],
      ['torc put -- minus -1', '-- ends the options'],
    ],
    notes: ['torc set is an alias for this command.'],
  });
  return command.action(put);
}

async function put(name: string, given: string | undefined, flags: PutFlags): Promise<void> {
  await withStoreConnection(flags, async (store) => {
    const key = parseKeyArgument(name, flags);
    const value = given === undefined || given === '-' ? await standardInput() : textValue(given);
    const { homes, dot } = await store.put(key, value, putOptions(flags));
    if (flags.json) printJson({ key: toJsonBytes(key), dot, homes });
    else process.stdout.write(homes.length === 0 ? 'stored\n' : `stored on ${homes.join(', ')}\n`);
    return 0;
  });
}

/**
 * Rejects an argument that was not valid UTF-8: Node has already replaced those bytes, which would corrupt the value.
 */
function textValue(given: string): string {
  if (!given.includes('\ufffd')) return given;
  throw new InvalidArgumentError('the value is not valid UTF-8: pass it on standard input.');
}

function putOptions({ level, ttl, context }: PutFlags): PutOptions {
  return {
    ...(level === undefined ? {} : { level }),
    ...(ttl === undefined ? {} : { expiresInMs: ttl }),
    ...(context === undefined ? {} : { context }),
  };
}

async function standardInput(): Promise<Uint8Array> {
  if (process.stdin.isTTY) process.stderr.write('torc: type the value, then press Ctrl-D\n');
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of process.stdin as AsyncIterable<Buffer>) {
    chunks.push(chunk);
    size += chunk.length;
    if (size <= MAX_CONFIGURABLE_VALUE_BYTES) continue;
    const limitText = sizeText(MAX_CONFIGURABLE_VALUE_BYTES);
    throw new TorcError(
      'invalid',
      `standard input exceeds the maximum value size of ${limitText}: nothing was written`,
    );
  }
  return Buffer.concat(chunks);
}

function parseContext(text: string): Context {
  try {
    return Context.parse(text);
  } catch (error) {
    if (!(error instanceof TorcError)) throw error;
    throw new InvalidArgumentError(
      'this is not a valid context: pass the context of torc get --json unchanged (the "context" field of its output).',
    );
  }
}
