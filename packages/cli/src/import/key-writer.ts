/**
 * Writes keys to the target with ordinary commands. A string is one SET. A collection is one transaction that starts
 * with DEL or, if it is large, a series of transactions, of which the last sets the expiry.
 *
 * A request whose outcome is unknown is sent again, so each must be safe to repeat (see `RequestPipeline`):
 * - Members and fields can be added twice.
 * - A part of a list first trims the list to the length that the earlier parts give it.
 * - A stream rejects entries and groups that it already has. It cannot take a part after a later one, so each part
 *   waits for the previous one.
 */
import { entryIdText } from '@torc/rdb/entry-id';
import type { CollectionItemsEvent, HashField, PendingEntry } from '@torc/rdb/events';
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
import { functionLibraryLabel } from './import-text.ts';
import type { KeyToImport, KeySink, BackpressurePromise } from './key-sink.ts';
import type { ImportTally } from './tally.ts';
import type { CommandBuffer, CommandArgument } from './target/command-buffer.ts';
import { RequestPipeline } from './target/request-pipeline.ts';
import type { ImportTarget } from './target/target.ts';
import type { TargetDatabaseChecker } from './target/target-database-checker.ts';

/** A transaction ends once it has this much. That keeps it far below the limit on the pages that it may change. */
const PART_ITEMS = 1024;
const PART_BYTES = 512 * 1024;
const ALREADY_WRITTEN = /^(BUSYGROUP|ERR The ID specified in XADD is equal or smaller)/;
/** An empty stream can only be created together with a group. */
const SCAFFOLD_GROUP = 'torc-import';

/** The state of the collection that is being written. */
interface Draft {
  /** The buffer that has its open transaction, and the offset at which that starts. */
  commands: CommandBuffer;
  partStart: number;
  partItems: number;
  isFirstPart: boolean;
  length: number;
  group: CommandArgument;
  consumer: CommandArgument;
}

export class KeyWriter implements KeySink {
  readonly #target: ImportTarget;
  readonly #tally: ImportTally;
  readonly #databases: TargetDatabaseChecker;
  readonly #replaces: boolean;
  /** The subject of a request is its key; a deletion has none. */
  readonly #pipeline: RequestPipeline<KeyToImport | undefined>;
  #draft: Draft | undefined;
  /** Keys of which the target rejected a part. The other parts must be deleted. */
  readonly #rejected: KeyToImport[] = [];
  readonly #withLostPending = new WeakSet<KeyToImport>();

  /** With `replaces`, the target may have keys of its own, and its function libraries may be overwritten. */
  constructor(target: ImportTarget, tally: ImportTally, databases: TargetDatabaseChecker, replaces: boolean) {
    this.#target = target;
    this.#tally = tally;
    this.#databases = databases;
    this.#replaces = replaces;
    this.#pipeline = new RequestPipeline(target, { settle: this.#settle.bind(this) });
  }

  openDatabase(db: number): Promise<void> {
    return this.#databases.claim(db);
  }

  async library(code: Uint8Array, replaces: boolean = this.#replaces): Promise<void> {
    const reply = await this.#target.attempt(0, 'FUNCTION', 'LOAD', ...(replaces ? ['REPLACE'] : []), code);
    if (!(reply instanceof ErrorReply)) return;
    // An interrupted attempt may have left the library on a minority. Only a successful load proves a majority.
    if (!replaces && (await this.#target.hasLibrary(code))) return this.library(code, true);
    this.#tally.libraries -= 1;
    this.#tally.report(
      undefined,
      `skipped the library ${functionLibraryLabel(code)}: the target answered ${reply.text}`,
    );
  }

  string(key: KeyToImport, value: Uint8Array): BackpressurePromise {
    const commands = this.#pipeline.open(key, key.db, key.name);
    commands.begin('SET', key.expiresAtMs === undefined ? 2 : 4);
    commands.word(key.name);
    commands.word(value);
    if (key.expiresAtMs !== undefined) {
      commands.word('PXAT');
      commands.word(String(key.expiresAtMs));
    }
    this.#pipeline.close();
    return this.#betweenKeys();
  }

  begin(key: KeyToImport): void {
    const commands = this.#pipeline.open(key, key.db, key.name);
    const partStart = commands.end;
    this.#draft = { commands, partStart, partItems: 0, isFirstPart: true, length: 0, group: '', consumer: '' };
    commands.command('MULTI');
    commands.command('DEL', key.name);
  }

  content(key: KeyToImport, event: CollectionItemsEvent): BackpressurePromise {
    const draft = this.#draft as Draft;
    if (draft.partItems >= PART_ITEMS || draft.commands.end - draft.partStart >= PART_BYTES) {
      return this.#nextPart(key, draft).then(() => this.content(key, event));
    }
    draft.partItems += writeContent(draft, key, event);
    return undefined;
  }

  end(key: KeyToImport): BackpressurePromise {
    const { commands } = this.#draft as Draft;
    if (key.expiresAtMs !== undefined) commands.command('PEXPIREAT', key.name, String(key.expiresAtMs));
    this.#closePart(commands);
    return this.#betweenKeys();
  }

  abort(key: KeyToImport): BackpressurePromise {
    const { commands, isFirstPart } = this.#draft as Draft;
    if (isFirstPart) {
      // A key of the same name in the target stays as it is.
      commands.command('DISCARD');
      this.#pipeline.close();
    } else {
      commands.command('DEL', key.name);
      this.#closePart(commands);
    }
    return this.#betweenKeys();
  }

  /** The source may have had the key before. That one is deleted, unless it could be the target's own. */
  omit({ db, name }: KeyToImport): BackpressurePromise {
    if (!this.#replaces) this.delete(db, name);
    return this.#betweenKeys();
  }

  /** Deletes a key of an open database. It must not be called within a collection. */
  delete(db: number, name: Uint8Array): void {
    this.#pipeline.open(undefined, db, name).command('DEL', name);
    this.#pipeline.close();
  }

  async drain(): Promise<void> {
    await this.#pipeline.drain();
    this.#deleteRejected();
    await this.#pipeline.drain();
  }

  async #nextPart(key: KeyToImport, draft: Draft): Promise<void> {
    this.#closePart(draft.commands);
    await (key.type === 'stream' ? this.#pipeline.drain() : this.#pipeline.pace());
    draft.commands = this.#pipeline.open(key, key.db, key.name);
    draft.partStart = draft.commands.end;
    draft.partItems = 0;
    draft.isFirstPart = false;
    draft.commands.command('MULTI');
    if (key.type === 'list') draft.commands.command('LTRIM', key.name, '0', String(draft.length - 1));
  }

  #closePart(commands: CommandBuffer): void {
    commands.command('EXEC');
    this.#pipeline.close();
  }

  #betweenKeys(): BackpressurePromise {
    if (this.#rejected.length > 0) this.#deleteRejected();
    return this.#pipeline.pace();
  }

  #deleteRejected(): void {
    for (const { db, name } of this.#rejected.splice(0)) this.delete(db, name);
  }

  #settle(key: KeyToImport | undefined, reply: Reply, errors: readonly ErrorReply[], isRetry: boolean): void {
    if (key === undefined || key.state === 'failed') return;
    const error = errors.length === 0 ? undefined : errors.find(({ text }) => !(isRetry && ALREADY_WRITTEN.test(text)));
    if (error !== undefined) {
      this.#tally.fail(key, `skipped: the target answered ${error.text}`);
      if (key.type !== 'string') this.#rejected.push(key);
    } else if (key.type === 'stream' && hasEmptyClaim(reply) && !this.#withLostPending.has(key)) {
      this.#withLostPending.add(key);
      this.#tally.report(key, 'left out pending entries whose messages had been deleted from the stream');
    }
  }
}

/** Appends the commands for an event, and returns the number of its items. */
function writeContent(draft: Draft, { name, type }: KeyToImport, event: CollectionItemsEvent): number {
  const { commands } = draft;
  switch (event.kind) {
    case 'elements':
      commands.begin(type === 'list' ? 'RPUSH' : 'SADD', 1 + event.elements.length);
      commands.word(name);
      for (const element of event.elements) commands.word(element);
      draft.length += event.elements.length;
      return event.elements.length;
    case 'fields':
      writeFields(commands, name, event.fields);
      return event.fields.length;
    case 'scores':
      commands.begin('ZADD', 1 + 2 * event.members.length);
      commands.word(name);
      for (const { member, score } of event.members) {
        commands.word(Number.isFinite(score) ? String(score) : score > 0 ? 'inf' : '-inf');
        commands.word(member);
      }
      return event.members.length;
    case 'entries':
      for (const { id, strings } of event.entries) {
        commands.begin('XADD', 2 + strings.length);
        commands.word(name);
        commands.word(entryIdText(id));
        for (const string of strings) commands.word(string);
      }
      draft.length += event.entries.length;
      return event.entries.length;
    case 'pending':
      for (const entry of event.entries) writePending(draft, name, entry);
      return event.entries.length;
    default:
      writeStreamState(draft, name, event);
      return 1;
  }
}

function writeFields(commands: CommandBuffer, name: Uint8Array, fields: readonly HashField[]): void {
  commands.begin('HSET', 1 + 2 * fields.length);
  commands.word(name);
  for (const { field, value } of fields) {
    commands.word(field);
    commands.word(value);
  }
  for (const { field, expiresAtMs } of fields) {
    if (expiresAtMs !== undefined) commands.command('HPEXPIREAT', name, String(expiresAtMs), 'FIELDS', '1', field);
  }
}

function writeStreamState(
  draft: Draft,
  name: Uint8Array,
  event: CollectionItemsEvent & { readonly kind: 'stream-state' | 'group' | 'consumer' },
): void {
  const { commands } = draft;
  if (event.kind === 'stream-state') {
    if (draft.length === 0) {
      commands.command('XGROUP', 'CREATE', name, SCAFFOLD_GROUP, '0', 'MKSTREAM');
      commands.command('XGROUP', 'DESTROY', name, SCAFFOLD_GROUP);
    }
    const counters = ['ENTRIESADDED', String(event.entriesAdded), 'MAXDELETEDID', entryIdText(event.maxDeletedId)];
    commands.command('XSETID', name, entryIdText(event.lastId), ...counters);
  } else if (event.kind === 'group') {
    draft.group = event.name;
    const position = [entryIdText(event.lastDeliveredId), 'ENTRIESREAD', String(event.entriesRead ?? -1)];
    commands.command('XGROUP', 'CREATE', name, event.name, ...position);
  } else {
    draft.consumer = event.name;
    commands.command('XGROUP', 'CREATECONSUMER', name, draft.group, event.name);
  }
}

function writePending({ commands, group, consumer }: Draft, name: Uint8Array, entry: PendingEntry): void {
  const options = ['TIME', String(entry.deliveredAtMs), 'RETRYCOUNT', String(entry.deliveries), 'FORCE', 'JUSTID'];
  commands.command('XCLAIM', name, group, consumer, '0', entryIdText(entry.id), ...options);
}

/** XCLAIM, the only command of these transactions that returns an array, ignores entries that the stream lacks. */
function hasEmptyClaim(execReply: Reply): boolean {
  return Array.isArray(execReply) && execReply.some((reply) => Array.isArray(reply) && reply.length === 0);
}
