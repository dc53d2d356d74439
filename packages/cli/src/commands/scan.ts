/** `torc scan`: streams the keys of a node or ring. */
import { once } from 'node:events';
import process from 'node:process';
import type { KeysOptions, Store } from '@torc/client/api/store';
import { Glob } from '@torc/base/glob';
import { AskError } from '@torc/server/net/ask-server';
import { ErrorReply } from '@torc/wire/resp/reply';
import { Command, Option } from 'commander';
import { toJsonBytes, printableValue } from '@torc/server/bytes-text';
import { sendCommandToNode } from '../ask-node.ts';
import {
  addDataCommandOptions,
  consistencyLevelOption,
  parseKeyArgument,
  type KeyCommandFlags,
} from '../flags/data-flags.ts';
import { integerParser } from '../flags/flag-values.ts';
import { COLLECTION_READERS } from '../keys/collection-reader.ts';
import { EXIT_FAILED, withStoreConnection } from '../keys/with-store.ts';
import { addExamples } from '../command-help.ts';
import { jsonLine } from '../print-json.ts';

const BOUNDS = ['gt', 'gte', 'lt', 'lte'] as const;

interface ScanFlags extends KeyCommandFlags, Partial<Readonly<Record<(typeof BOUNDS)[number], string>>> {
  readonly prefix?: string;
  readonly match?: string;
  readonly type?: KeysOptions['type'];
  readonly sorted: boolean;
  readonly reverse: boolean;
  readonly limit: number;
  readonly count: boolean;
}

const NO_LIMIT = Number.MAX_SAFE_INTEGER;
const PROGRESS_EVERY_MS = 1000;

export function scanCommand(): Command {
  const command = new Command('scan')
    .summary('list keys')
    .description(
      'List keys, one per line, in no particular order unless --sorted is given. Keys that are created or deleted during the scan may be omitted.',
    )
    .option('--prefix <text>', 'list only keys with this prefix')
    .addOption(
      new Option(
        '--match <pattern>',
        'list only keys that match a Redis glob pattern: * is any text, ? is one byte, [a-z] is one byte in a range',
      ).conflicts('prefix'),
    )
    .addOption(
      new Option('--type <type>', 'list only keys of this type')
        .choices(['string', ...Object.keys(COLLECTION_READERS), 'ReJSON-RL'])
        .conflicts('level'),
    )
    .option(
      '--sorted',
      "list keys in byte order; without a hash tag in the prefix, this starts the database's key index",
      false,
    )
    .addOption(sortedOption('--reverse', 'start at the highest key').default(false))
    .addOption(sortedOption('--gt <key>', 'list only keys after this one').conflicts('gte'))
    .addOption(sortedOption('--gte <key>', 'list only this key and later ones'))
    .addOption(sortedOption('--lt <key>', 'list only keys before this one').conflicts('lte'))
    .addOption(sortedOption('--lte <key>', 'list only this key and earlier ones'))
    .addOption(
      new Option('--limit <number>', 'stop after this many keys')
        .default(NO_LIMIT, 'all')
        .argParser(integerParser(1, 1e12)),
    )
    .option('--count', 'print only the number of keys', false)
    .option('--hex', 'print keys in hexadecimal, as accepted by --hex in other commands', false)
    .addOption(consistencyLevelOption());
  addDataCommandOptions(command);
  addExamples(command, {
    examples: [
      ['torc scan --prefix user: --limit 20', ''],
      ["torc scan --match 'user:*:name'", 'list the keys that match a pattern (quote it in the shell)'],
      ['torc scan --prefix user: --reverse --limit 20', 'list the last twenty in byte order'],
      ['torc scan --count', 'count the keys'],
      ['torc scan --json | jq -r .key', 'print one JSON object per key'],
    ],
    notes: [
      'Without --sorted, a key may be listed twice if the ring changes during the scan. Use --hex or --json for keys that contain binary data.',
    ],
  });
  return command.action(scan);
}

function sortedOption(flags: string, description: string): Option {
  return new Option(flags, `${description}; implies --sorted`).implies({ sorted: true });
}

async function scan(flags: ScanFlags): Promise<void> {
  const { limit, count } = flags;
  await withStoreConnection(flags, async (store) => {
    const { prefix, glob } = wantedOf(flags);
    let shown = 0;
    for await (const key of keysOf(store, flags, prefix)) {
      if (glob?.matches(key, 0, key.length) === false) continue;
      shown += 1;
      if (!count && !process.stdout.write(lineOf(key, flags))) await once(process.stdout, 'drain');
      if (shown === limit) break;
    }
    if (count) process.stdout.write(flags.json ? jsonLine({ count: shown }) : `${shown}\n`);
    return shown === 0 ? EXIT_FAILED : 0;
  });
}

function keysOf(store: Store, flags: ScanFlags, prefix: Uint8Array): AsyncIterable<Buffer> {
  const { level, type, sorted } = flags;
  const options = { prefix, ...(level === undefined ? {} : { level }) };
  if (sorted) return sortedKeys(store, flags, options);
  return type === undefined ? store.scan(options) : keysOfType(flags, prefix, type);
}

function sortedKeys(store: Store, flags: ScanFlags, common: KeysOptions): AsyncIterable<Buffer> {
  const { type, reverse, match, limit } = flags;
  const [gt, gte, lt, lte] = BOUNDS.map((name) =>
    flags[name] === undefined ? undefined : parseKeyArgument(flags[name], flags),
  );
  let shownMs = performance.now();
  const onIndexProgress = (percent: number): void => {
    if (performance.now() < shownMs + PROGRESS_EVERY_MS) return;
    shownMs = performance.now();
    process.stderr.write(`torc: the key index is being built (${percent} %)\n`);
  };
  const options = { ...common, gt, gte, lt, lte, type, reverse, onIndexProgress };
  return store.keys({ ...options, limit: match === undefined ? limit : undefined });
}

/** Asks a single node, because a cursor can refer to that node's state. */
async function* keysOfType(flags: ScanFlags, prefix: Uint8Array, type: string): AsyncGenerator<Buffer> {
  const escaped = Buffer.from(prefix)
    .toString('latin1')
    .replaceAll(/[*?[\\]/g, '\\$&');
  const options = ['MATCH', Buffer.from(`${escaped}*`, 'latin1'), 'TYPE', type, 'COUNT', '4096'];
  // Prefer TORC.SCAN, because SCAN covers only one node with `--key-scope node`. The user's ACL may forbid TORC.SCAN.
  const name = (await hasRingScan(flags)) ? 'TORC.SCAN' : 'SCAN';
  let cursor = '0';
  do {
    const reply = await sendCommandToNode(flags, [name, cursor, ...options]);
    if (reply instanceof ErrorReply) throw new AskError(`${name}: ${reply.text}`);
    const [next, keys] = reply as [Uint8Array, Uint8Array[]];
    for (const key of keys) yield Buffer.from(key);
    cursor = Buffer.from(next).toString();
  } while (cursor !== '0');
}

async function hasRingScan(flags: ScanFlags): Promise<boolean> {
  try {
    await sendCommandToNode(flags, ['TORC.SCAN', '0', 'COUNT', '1']);
    return true;
  } catch (error) {
    if (!(error instanceof AskError && error.message.includes('NOPERM'))) throw error;
    return false;
  }
}

/**
 * Returns the key prefix to request from the nodes, and the glob pattern, if any, to apply on the client. With
 * `--match`, the prefix is the literal part of the pattern before its first wildcard.
 */
function wantedOf({ match, prefix = '' }: ScanFlags): { readonly prefix: Uint8Array; readonly glob?: Glob } {
  if (match === undefined) return { prefix: parseKeyArgument(prefix, { hex: false }) };
  const [plain = ''] = /^[^*?[\\]*/.exec(match) ?? [];
  return { prefix: Buffer.from(plain, 'utf8'), glob: new Glob(Buffer.from(match, 'utf8')) };
}

/**
 * Formats one key as an output line. By default the key is escaped on a terminal, and written as raw bytes otherwise.
 */
function lineOf(key: Buffer, { json, hex }: ScanFlags): string | Uint8Array {
  if (json) return jsonLine({ key: toJsonBytes(key) });
  if (hex) return `${key.toString('hex')}\n`;
  return process.stdout.isTTY ? `${printableValue(key)}\n` : Buffer.concat([key, Buffer.from('\n')]);
}
