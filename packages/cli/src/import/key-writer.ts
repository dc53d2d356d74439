/**
 * Writes keys to the target with ordinary commands. A string is one SET. A collection is one transaction that starts
 * with DEL or, if it is large, a series of transactions, of which the last sets the expiry.
 *
 * If the target may have keys of its own, a collection is built in a temporary key, which is renamed once all its parts
 * have been accepted. A collection that fails thus leaves the target's key as it was.
 *
 * A target with an eviction policy may evict a collection between two parts. Each later part therefore begins with
 * EXISTS, so that the collection fails instead of being truncated.
 *
 * A request whose outcome is unknown is sent again, so each must be safe to repeat (see `RequestPipeline`):
 * - Members and fields can be added twice.
 * - A part of a list first trims the list to the length that the earlier parts give it.
 * - A stream rejects entries and groups that it already has. It cannot take a part after a later one, so each part
 *   waits for the previous one.
 * - A temporary key is renamed only after its parts have been settled, and its name is never used again.
 */
import type { CollectionItemsEvent } from '@torc/rdb/events';
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
import { CollectionCommands } from './collection-commands.ts';
import { functionLibraryLabel } from './import-text.ts';
import { type BackpressurePromise, keyId, type KeySink, type KeyToImport } from './key-sink.ts';
import type { ImportTally } from './tally.ts';
import type { CommandBuffer } from './target/command-buffer.ts';
import { RequestPipeline } from './target/request-pipeline.ts';
import type { ImportTarget } from './target/target.ts';
import type { TargetDatabaseChecker } from './target/target-database-checker.ts';
import { TemporaryNames } from './temporary-names.ts';

/** A transaction ends once it has this much. That keeps it far below the limit on the pages that it may change. */
const PART_ITEMS = 1024;
const PART_BYTES = 512 * 1024;
const ALREADY_WRITTEN = /^(BUSYGROUP|ERR The ID specified in XADD is equal or smaller)/;
/**
 * The error of a RENAME whose temporary key is gone. It is expected if the key has expired, or if an earlier attempt
 * has already renamed it. Otherwise the key was evicted, which is reported.
 */
const ALREADY_GONE = 'ERR no such key';
const EVICTED = 'skipped: the target evicted or deleted it before it was complete';
/** The TTL of temporary keys, so that an import that is killed does not leave them behind forever. */
const TEMPORARY_KEY_MS = String(24 * 60 * 60 * 1000);

/** Describes a request in the pipeline. `name` is the key that it writes, which may be a temporary key. */
interface Write {
  readonly key: KeyToImport;
  readonly name: Uint8Array;
  step: 'part' | 'last-part' | 'rename';
  /** For a collection: whether it, or any of its fields, has an expiry. */
  mayExpire?: boolean;
  /** Whether the earlier parts must have left the key in the target. The first reply of EXEC is then that of EXISTS. */
  mustExist?: boolean;
}

/** The state of the collection that is being written. */
interface Draft {
  readonly content: CollectionCommands;
  /** The open transaction: its description, the buffer that holds its commands, and its start offset in the buffer. */
  part: Write;
  commands: CommandBuffer;
  partStart: number;
  partItems: number;
  isFirstPart: boolean;
}

export class KeyWriter implements KeySink {
  readonly #target: ImportTarget;
  readonly #tally: ImportTally;
  readonly #databases: TargetDatabaseChecker;
  readonly #replaces: boolean;
  /** Deletions are tagged with `undefined`, because their replies are ignored. */
  readonly #pipeline: RequestPipeline<Write | undefined>;
  readonly #temporaryNames = new TemporaryNames();
  #draft: Draft | undefined;
  /** Collections whose parts have all been answered. Each must now be renamed, or deleted if a part was rejected. */
  readonly #settled: Write[] = [];
  /** The key IDs of collections that have been sent completely, but whose RENAME has not been queued yet. */
  readonly #unrenamed = new Set<string>();
  /** Whether the target lacks TORC.SETPENDING. Undefined until the first pending stream entry triggers the check. */
  #needsClaims: boolean | undefined;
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
    if (this.#wouldOvertake(key)) return this.drain().then(() => this.string(key, value));
    const commands = this.#pipeline.open({ key, name: key.name, step: 'part' }, key.db, key.name);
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

  begin(key: KeyToImport): BackpressurePromise {
    if (this.#wouldOvertake(key)) return this.drain().then(() => this.begin(key));
    const content = new CollectionCommands(this.#replaces ? this.#temporaryNames.next(key.name) : key.name, key.type);
    this.#openPart(key, content, true).commands.command('DEL', content.name);
    return undefined;
  }

  content(key: KeyToImport, event: CollectionItemsEvent): BackpressurePromise {
    const draft = this.#draft as Draft;
    if (event.kind === 'pending' && this.#needsClaims === undefined) {
      return this.#askForSetPending(key).then(() => this.content(key, event));
    }
    if (draft.partItems >= PART_ITEMS || draft.commands.end - draft.partStart >= PART_BYTES) {
      return this.#nextPart(key, draft).then(() => this.content(key, event));
    }
    draft.content.usesClaims = this.#needsClaims === true;
    draft.partItems += draft.content.write(draft.commands, event);
    return undefined;
  }

  end(key: KeyToImport): BackpressurePromise {
    const draft = this.#draft as Draft;
    draft.part.step = 'last-part';
    draft.part.mayExpire = key.expiresAtMs !== undefined || draft.content.hasFieldExpiries;
    if (this.#replaces) this.#unrenamed.add(keyId(key));
    else if (key.expiresAtMs !== undefined) draft.commands.command('PEXPIREAT', key.name, String(key.expiresAtMs));
    this.#closePart(draft);
    return this.#betweenKeys();
  }

  abort({ db }: KeyToImport): BackpressurePromise {
    const { commands, content, isFirstPart } = this.#draft as Draft;
    commands.command('DISCARD');
    this.#pipeline.close();
    // The deletion is not part of the transaction, which the target might reject as a whole.
    if (!isFirstPart) this.delete(db, content.name);
    return this.#betweenKeys();
  }

  /** Deletes a key of an open database. It must not be called within a collection. */
  delete(db: number, name: Uint8Array): void {
    this.#pipeline.open(undefined, db, name).command('DEL', name);
    this.#pipeline.close();
  }

  async drain(): Promise<void> {
    do {
      this.#finishSettled();
      await this.#pipeline.drain();
    } while (this.#settled.length > 0);
  }

  /** Whether an earlier occurrence of this key still awaits its RENAME, which would overwrite the newer value. */
  #wouldOvertake(key: KeyToImport): boolean {
    return this.#unrenamed.size > 0 && this.#unrenamed.has(keyId(key));
  }

  /** Checks whether the target has TORC.SETPENDING. The arguments are deliberately invalid, so nothing is changed. */
  async #askForSetPending({ db, name }: KeyToImport): Promise<void> {
    const words = ['TORC.SETPENDING', name, '', '', 'READ', '', ''];
    this.#needsClaims = !(await this.#target.errorOf(db, ...words)).startsWith('ERR syntax error');
  }

  #openPart(key: KeyToImport, content: CollectionCommands, isFirstPart: boolean): Draft {
    const part: Write = { key, name: content.name, step: 'part' };
    const commands = this.#pipeline.open(part, key.db, key.name);
    this.#draft = { content, part, commands, partStart: commands.end, partItems: 0, isFirstPart };
    commands.command('MULTI');
    return this.#draft;
  }

  async #nextPart(key: KeyToImport, draft: Draft): Promise<void> {
    const { content } = draft;
    this.#closePart(draft);
    await (key.type === 'stream' ? this.#pipeline.drain() : this.#pipeline.pace());
    const { commands, part } = this.#openPart(key, content, false);
    // A hash is also absent if all its fields so far have expired.
    part.mustExist = !content.hasFieldExpiries || content.hasPersistentFields;
    part.mayExpire = key.expiresAtMs !== undefined;
    commands.command('EXISTS', content.name);
    if (key.type === 'list') commands.command('LTRIM', content.name, '0', String(content.length - 1));
  }

  #closePart({ commands, content }: Draft): void {
    if (this.#replaces) commands.command('PEXPIRE', content.name, TEMPORARY_KEY_MS);
    commands.command('EXEC');
    this.#pipeline.close();
  }

  #betweenKeys(): BackpressurePromise {
    if (this.#settled.length > 0) this.#finishSettled();
    return this.#pipeline.pace();
  }

  #finishSettled(): void {
    for (const write of this.#settled.splice(0)) {
      const { key, name } = write;
      this.#unrenamed.delete(keyId(key));
      if (key.state === 'failed') {
        this.delete(key.db, name);
        continue;
      }
      const commands = this.#pipeline.open({ ...write, step: 'rename' }, key.db, name);
      commands.command('MULTI');
      if (key.expiresAtMs === undefined) commands.command('PERSIST', name);
      else commands.command('PEXPIREAT', name, String(key.expiresAtMs));
      commands.command('RENAME', name, key.name);
      commands.command('EXEC');
      this.#pipeline.close();
    }
  }

  #settle(write: Write | undefined, reply: Reply, errors: readonly ErrorReply[], isRetry: boolean): void {
    if (write === undefined) return;
    const { key, step } = write;
    const isExpected = ({ text }: ErrorReply): boolean =>
      step === 'rename'
        ? text === ALREADY_GONE && (isRetry || write.mayExpire === true)
        : isRetry && ALREADY_WRITTEN.test(text);
    const error = errors.length === 0 ? undefined : errors.find((one) => !isExpected(one));
    if (error?.text === ALREADY_GONE) this.#tally.fail(key, EVICTED);
    else if (error !== undefined) this.#tally.fail(key, `skipped: the target answered ${error.text}`);
    else if (wasEvicted(write, reply, isRetry)) this.#tally.fail(key, EVICTED);
    else if (key.type === 'stream' && hasEmptyClaim(reply) && !this.#withLostPending.has(key)) {
      this.#withLostPending.add(key);
      this.#tally.report(
        key,
        'left out pending entries whose messages had been deleted: upgrade the target to keep them',
      );
    }
    // An aborted collection has no last part, so it is not queued here. `abort` has already deleted it.
    const isUnfinished =
      step === 'last-part' ? this.#replaces || key.state === 'failed' : step === 'rename' && error !== undefined;
    if (isUnfinished) this.#settled.push(write);
  }
}

/** Whether a part found its key missing. In a retry, a key with an expiry may simply have expired. */
function wasEvicted({ mayExpire, mustExist, step }: Write, execReply: Reply, isRetry: boolean): boolean {
  if (step === 'rename' || mustExist !== true || (isRetry && mayExpire === true)) return false;
  return Array.isArray(execReply) && execReply[0] === 0;
}

/** XCLAIM, the only command of these transactions that returns an array, ignores entries that the stream lacks. */
function hasEmptyClaim(execReply: Reply): boolean {
  return Array.isArray(execReply) && execReply.some((reply) => Array.isArray(reply) && reply.length === 0);
}
