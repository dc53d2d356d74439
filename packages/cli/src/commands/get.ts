/** `torc get`: prints the value of a key, the elements of a collection, or all versions of a key. */
import process from 'node:process';
import type { Level } from '@torc/base/consistency-level';
import { fallbackOnRejection } from '@torc/base/errors';
import { TorcError, UnknownOutcome } from '@torc/client/api/errors';
import type { Store } from '@torc/client/api/store';
import { ErrorReply } from '@torc/wire/resp/reply';
import { Command, Option } from 'commander';
import { AskError } from '@torc/server/net/ask-server';
import { type JsonTextOrHexBytes, printableValue, toJsonBytes, quoteBytes } from '@torc/server/bytes-text';
import { sendCommandToNode, type NodeEndpoint } from '../ask-node.ts';
import { addKeyOptions, parseKeyArgument, type KeyCommandFlags } from '../flags/data-flags.ts';
import { integerParser } from '../flags/flag-values.ts';
import { itemsOf } from '../import/reply-fields.ts';
import { COLLECTION_READERS, type SendCommand } from '../keys/collection-reader.ts';
import { printCollection } from '../keys/print-collection.ts';
import { formatReadResult } from '../keys/read-result-text.ts';
import { withStoreConnection } from '../keys/with-store.ts';
import { printJson } from '../print-json.ts';
import { renderTable, type TableRow } from '../table.ts';
import { addExamples } from '../command-help.ts';

interface GetFlags extends KeyCommandFlags {
  readonly siblings: boolean;
  readonly limit: number;
}

export function getCommand(): Command {
  const command = new Command('get')
    .summary('print the value of a key')
    .description(
      'Print the value of a key. On a terminal, binary data is escaped. A pipe or file receives the exact bytes, without a trailing newline. A hash, list, set, sorted set or stream is printed with one element per line, its parts separated by tabs and quoted where necessary.',
    )
    .argument('<key>')
    .option('--siblings', 'list all versions of the key, starting with the one that a read returns', false)
    .addOption(
      new Option('--limit <number>', 'print at most this many elements of a collection')
        .default(Number.MAX_SAFE_INTEGER, 'all')
        .argParser(integerParser(1, 1e12)),
    );
  addKeyOptions(command);
  addExamples(command, {
    examples: [
      ['torc get greeting', ''],
      ['torc get greeting > file', 'save the exact bytes'],
      ['torc get greeting --json | jq .values', ''],
      ['torc get greeting --siblings', 'include concurrent versions'],
    ],
    notes: [
      'The JSON output has the fields key, values, context and versions. The context identifies the versions that were read; pass it to torc put --context to replace exactly those.',
      'A collection also has the fields type, length and elements, and no context. It is read in pages, so concurrent writes can cause gaps or repetitions.',
    ],
  });
  return command.action(get);
}

async function get(name: string, flags: GetFlags): Promise<void> {
  const { level, json, siblings } = flags;
  await withStoreConnection(flags, async (store) => {
    const key = parseKeyArgument(name, flags);
    const [reading, versions] = await Promise.all([
      store.read(key, level === undefined ? {} : { level }).catch(unlessWrongType),
      siblings ? versionsOf(flags, key, level) : versionsIfKnown(flags, key),
    ]);
    if (reading === undefined) return getCollection(store, key, flags, versions);
    if (json) {
      const { values, context } = reading;
      const shown = versions?.map(versionJson) ?? null;
      printJson({
        key: toJsonBytes(key),
        values: values.map(toJsonBytes),
        context: context.toString(),
        versions: shown,
      });
      return values.length === 0 ? 1 : 0;
    }
    if (siblings && versions !== undefined) {
      process.stdout.write(renderTable(versions.map(versionRow)));
      return reading.values.length === 0 ? 1 : 0;
    }
    const live = versions === undefined ? 1 : liveOf(versions, Date.now()).length;
    const printed = formatReadResult(key, reading, live, process.stdout.isTTY);
    process.stdout.write(printed.out);
    process.stderr.write(printed.err);
    return printed.code;
  });
}

function unlessWrongType(error: unknown): undefined {
  if (!(error instanceof TorcError && error.message.startsWith('WRONGTYPE'))) throw error;
}

async function getCollection(
  store: Store,
  key: Uint8Array,
  flags: GetFlags,
  versions: readonly Version[] | undefined,
): Promise<number> {
  const { level, json, limit, siblings } = flags;
  const send: SendCommand = (words) => store.command(words, level === undefined ? {} : { level }).catch(failRead);
  const type = String(await send(['TYPE', key]));
  if (siblings && !json && versions !== undefined) {
    const rows = versions.map((version, at) => ({ ...versionRow(version), ...(at === 0 && { VALUE: `a ${type}` }) }));
    process.stdout.write(renderTable(rows));
    return 0;
  }
  const jsonFields = json
    ? { key: toJsonBytes(key), values: [], versions: versions?.map(versionJson) ?? null }
    : undefined;
  const reader = COLLECTION_READERS[type];
  const document = type === 'ReJSON-RL' ? ((await send(['JSON.GET', key])) as Uint8Array | null) : null;
  if (document !== null) {
    if (json) printJson({ ...jsonFields, type, document: toJsonBytes(document) });
    else process.stdout.write(process.stdout.isTTY ? `${printableValue(document)}\n` : document);
    return 0;
  }
  if (reader === undefined) throw new TorcError('invalid', `the type of ${quoteBytes(key)} is now ${type}: try again`);
  await printCollection(send, { key, type, reader, limit, jsonFields });
  return 0;
}

/** The library treats every command as a write, whose outcome is unknown if its reply is lost. */
function failRead(error: unknown): never {
  throw error instanceof UnknownOutcome ? new TorcError('timed-out', 'a reply was lost') : error;
}

/** Like `versionsOf`, but tolerates failure: a value that was read is printed even if its siblings cannot be listed. */
function versionsIfKnown(flags: GetFlags, key: Uint8Array): Promise<readonly Version[] | undefined> {
  return versionsOf(flags, key, flags.level).catch(fallbackOnRejection([AskError], undefined));
}

function versionRow({ dot, value, expiresAtMs }: Version): TableRow {
  const expires = expiresAtMs === 0 ? 'never' : new Date(expiresAtMs).toISOString();
  return { 'WRITTEN BY': dot, EXPIRES: expires, VALUE: value === undefined ? 'deleted' : quoteBytes(value) };
}

function versionJson({
  dot,
  value,
  expiresAtMs,
}: Version): Omit<Version, 'value'> & { value: JsonTextOrHexBytes | null } {
  return { dot, value: value === undefined ? null : toJsonBytes(value), expiresAtMs };
}

interface Version {
  /** Identifies the write by its node and timestamp, as `node:stamp`. */
  readonly dot: string;
  /** `undefined` for a tombstone or a collection. */
  readonly value: Uint8Array | undefined;
  /** 0 if the version never expires. */
  readonly expiresAtMs: number;
}

/** Returns all versions of a key, including those that a normal read hides. */
async function versionsOf(
  endpoint: NodeEndpoint,
  key: Uint8Array,
  level: Level | undefined,
): Promise<readonly Version[]> {
  const reply = await sendCommandToNode(endpoint, [
    'TORC.SIBLINGS',
    key,
    ...(level === undefined ? [] : ['LEVEL', String(level)]),
  ]);
  if (reply instanceof ErrorReply) throw new AskError(`TORC.SIBLINGS: ${reply.text}`);
  return itemsOf(reply).map((version) => {
    const [dot, value, expiresAtMs] = itemsOf(version);
    return {
      dot: dot instanceof Uint8Array ? Buffer.from(dot).toString('latin1') : '?',
      value: value instanceof Uint8Array ? value : undefined,
      expiresAtMs: Number(expiresAtMs),
    };
  });
}

/** Filters out tombstones and expired versions. */
function liveOf(versions: readonly Version[], nowMs: number): readonly Version[] {
  return versions.filter(({ value, expiresAtMs }) => value !== undefined && (expiresAtMs === 0 || expiresAtMs > nowMs));
}
