/** `torc changes`: follows a database's change feed, and prints it as JSON Lines. */
import { readFile } from 'node:fs/promises';
import process from 'node:process';
import { setTimeout } from 'node:timers/promises';
import type { ChangePage, KeyChange } from '@torc/client/api/feed-follower';
import { toJsonBytes } from '@torc/server/bytes-text';
import { OWNER_ONLY_FILE_MODE } from '@torc/server/process/file-access';
import { replaceFile } from '@torc/server/process/replace-file';
import { Command, InvalidArgumentError } from 'commander';
import { addExamples } from '../command-help.ts';
import { addDataCommandOptions, type KeyCommandFlags } from '../flags/data-flags.ts';
import { withStoreConnection } from '../keys/with-store.ts';
import { jsonLine } from '../print-json.ts';

interface ChangesFlags extends KeyCommandFlags {
  readonly prefix?: string;
  readonly cursorFile?: string;
  readonly follow: boolean;
}

const WARN_EVERY_MS = 10_000;
const GIVE_UP_MS = 30_000;
const SAVE_EVERY_MS = 100;

export function changesCommand(): Command {
  const command = new Command('changes')
    .summary('follow the change feed')
    .description(
      'Print one line of JSON for each changed key, until you interrupt it. The output begins with a listing of the present keys, between the events "listing-begin" and "listing-end". Such a listing is repeated if the feed cannot name the changes, as after a large FLUSHDB. Start the feed with torc db feed.',
    )
    .option('--prefix <text>', 'print only keys with this prefix')
    .option(
      '--cursor-file <file>',
      'continue where the last run with this file has ended, or list again if it had another prefix',
    )
    .option('--no-follow', 'exit as soon as all changes have been printed, or after 30 s of failures');
  addDataCommandOptions(command);
  addExamples(command, {
    examples: [
      ['torc db feed 0', 'start the feed'],
      ['torc changes --prefix user: --no-follow', 'list the keys'],
      ['torc changes --cursor-file users.cursor --no-follow', 'print what has changed since the last run'],
    ],
    notes: [
      'The cursor is saved when its lines have been written, so a run that is killed can repeat some. A program behind a pipe may not have processed them yet.',
    ],
  });
  return command.action(run);
}

async function run(flags: ChangesFlags): Promise<void> {
  const { cursorFile, follow, prefix } = flags;
  await withStoreConnection(flags, async (store) => {
    const cursor = cursorFile === undefined ? undefined : await readCursor(cursorFile);
    const saver = cursorFile === undefined ? undefined : new CursorSaver(cursorFile, cursor);
    let [pageMs, warnedMs] = [performance.now(), -Infinity];
    const onRetry = (error: Error): void => {
      if (!follow && performance.now() > pageMs + GIVE_UP_MS) throw error;
      if (performance.now() < warnedMs + WARN_EVERY_MS) return;
      warnedMs = performance.now();
      process.stderr.write(`torc: ${error.message}: trying again\n`);
    };
    try {
      for await (const page of store.changes({ prefix, cursor, onRetry, ...(saver && { signal: saver.failed }) })) {
        await new Promise<void>((resolve) => void process.stdout.write(linesOf(page), (error) => error ?? resolve()));
        saver?.save(page.cursor);
        pageMs = performance.now();
        if (page.isCurrent && !follow) break;
      }
    } finally {
      await saver?.finish();
    }
    return 0;
  });
}

/** Saves the newest cursor in the background, so that syncs neither delay the output nor keep the disk busy. */
class CursorSaver {
  readonly #file: string;
  readonly #failure = new AbortController();
  #newest: string | undefined;
  #saving: Promise<void> | undefined;

  constructor(file: string, saved: string | undefined) {
    this.#file = file;
    this.#newest = saved;
  }

  get failed(): AbortSignal {
    return this.#failure.signal;
  }

  save(cursor: string | undefined): void {
    if (cursor === this.#newest) return;
    this.#newest = cursor;
    this.#saving ??= this.#saveNewest().catch((error: unknown) => this.#failure.abort(error));
  }

  /** Rejects if a cursor could not be saved. */
  async finish(): Promise<void> {
    await this.#saving;
    this.failed.throwIfAborted();
  }

  async #saveNewest(): Promise<void> {
    let saved: string | undefined;
    do {
      saved = this.#newest;
      await Promise.all([saveCursor(this.#file, saved), setTimeout(SAVE_EVERY_MS)]);
    } while (saved !== this.#newest);
    this.#saving = undefined;
  }
}

function linesOf({ beginsListing, changes, endsListing }: ChangePage<KeyChange>): string {
  return [
    ...(beginsListing ? [jsonLine({ event: 'listing-begin' } as const)] : []),
    ...changes.map(({ event, key }) => jsonLine({ event, key: toJsonBytes(key) })),
    ...(endsListing ? [jsonLine({ event: 'listing-end' } as const)] : []),
  ].join('');
}

/** A missing or empty file has no cursor. `trim` also removes a byte order mark. */
async function readCursor(file: string): Promise<string | undefined> {
  const text = await readFile(file, 'utf8').catch((error: unknown) => {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code !== 'ENOENT') throw new InvalidArgumentError(`cannot read the cursor file: ${message}`);
    return '';
  });
  const cursor = text.trim() || undefined;
  // Fail before anything is printed.
  if (cursor === undefined) await saveCursor(file, undefined);
  return cursor;
}

async function saveCursor(file: string, cursor: string | undefined): Promise<void> {
  try {
    // With a fixed suffix, the next run deletes the temporary file of one that was killed.
    await replaceFile(file, `${cursor ?? ''}\n`, OWNER_ONLY_FILE_MODE, '.torc-partial');
  } catch (error) {
    throw new InvalidArgumentError(`cannot write the cursor file: ${(error as Error).message}`);
  }
}
