/** Translates `Store` calls into commands. Embedded nodes, in-process clusters and remote rings all use this driver. */
import { asciiBytes, equalBytes } from '@torc/base/bytes';
import { CodecError } from '@torc/base/errors';
import type { Reply } from '@torc/wire/resp/reply';
import type { Level } from '@torc/base/consistency-level';
import { operationIdText } from '@torc/base/hex';
import type { PendingCall } from '../api/call.ts';
import type {
  Applied,
  KeyTracking,
  MessageSink,
  Reading,
  Resolution,
  StoreDriver,
  SubscriptionTopics,
  WriteParameters,
} from '../api/driver.ts';
import { TorcError, type TorcErrorCode } from '../api/errors.ts';
import type { RawCommand } from '../api/raw-command.ts';
import type { ScriptValue } from '../api/script-value.ts';
import {
  parseTorcPutReply,
  parseScanReply,
  parseTorcGetReply,
  parsePublishReply,
  parseDelReply,
  parseResolveWriteOutcomeReply,
  parseEvalReply,
  toUnknownOutcomeError,
} from './reply-parsers.ts';
import type { Argument, CommandChannel, Request } from './channel.ts';

const PAGE_KEYS = 1000;
/** TORC.SCAN fails with these for a user who may only SCAN, and rather than repeat keys. */
const NEEDS_PLAIN_SCAN: ReadonlySet<TorcErrorCode> = new Set(['denied', 'invalid']);
/** The levels at which a read may be served by a replica that is behind its leader. */
const REPLICA_LEVELS: ReadonlySet<Level | undefined> = new Set([1, 'one', 'local_one', 'local_quorum']);

export interface DriverOptions {
  readonly readLevel?: Level | undefined;
  readonly writeLevel?: Level | undefined;
  /** Generates a random id for a write that has none, so that an unknown outcome can be resolved later. */
  readonly freshId?: (() => Uint8Array) | undefined;
  readonly retryBlindWrites?: boolean;
}

export class RedisCommandStoreDriver implements StoreDriver {
  readonly #channel: CommandChannel;
  readonly #options: DriverOptions;

  constructor(channel: CommandChannel, options: DriverOptions = {}) {
    this.#channel = channel;
    this.#options = options;
  }

  get writeLevel(): Level | undefined {
    return this.#options.writeLevel;
  }

  read(key: Uint8Array, call: PendingCall): Reading | Promise<Reading> {
    const level = call.level ?? this.#options.readLevel;
    const hasLevelOption = level !== undefined;
    const [args, readsAnyReplica] = [['TORC.GET', key, ...levelWords(level), 'MET'], level === 'one' || level === 1];
    const readsLocalReplica = level === 'local_one';
    const request: Request = { key, args, mayRepeat: true, readsAnyReplica, readsLocalReplica, hasLevelOption };
    return this.#ask(call, request, parseTorcGetReply);
  }

  write(key: Uint8Array, value: Uint8Array, how: WriteParameters, call: PendingCall): Applied | Promise<Applied> {
    const { freshId, retryBlindWrites = false, writeLevel } = this.#options;
    const { context, expiresInMs, expiresAtMs } = how;
    const id = how.id ?? (freshId && asciiBytes(freshId().toHex()));
    const words: Argument[] = [key, value];
    if (expiresInMs !== undefined) words.push('PX', String(expiresInMs));
    if (expiresAtMs !== undefined) words.push('PXAT', String(expiresAtMs));
    const options: Argument[] = context === undefined ? [] : ['CONTEXT', context.toString()];
    if (id !== undefined) options.push('ID', id);
    const level = call.level ?? writeLevel;
    options.push(...levelWords(level), 'MET');
    call.id = id && operationIdText(id);
    const mayRepeat = id !== undefined && (context !== undefined || retryBlindWrites);
    return this.#ask(
      call,
      { key, args: ['TORC.PUT', ...words, ...options], mayRepeat, hasLevelOption: level !== undefined },
      parseTorcPutReply,
    );
  }

  remove(key: Uint8Array, call: PendingCall): boolean | Promise<boolean> {
    const connectionLevel = call.level ?? this.#options.writeLevel;
    return this.#ask(call, { key, args: ['DEL', key], mayRepeat: false, connectionLevel }, parseDelReply);
  }

  async *pages(
    prefix: Uint8Array,
    beginCall: () => PendingCall,
    type?: string,
  ): AsyncGenerator<readonly Uint8Array[], void, undefined> {
    const match = prefix.length === 0 ? [] : ['MATCH', globOf(prefix)];
    let cursor = '0';
    const pageBy = (name: string): Promise<ReturnType<typeof parseScanReply>> => {
      const call = beginCall();
      const connectionLevel = call.level ?? this.#options.readLevel;
      const args = [name, cursor, ...match, 'COUNT', String(PAGE_KEYS), ...(type === undefined ? [] : ['TYPE', type])];
      return call.run(() =>
        this.#ask(call, { key: undefined, args, mayRepeat: true, connectionLevel }, parseScanReply),
      );
    };
    // With `--key-scope node`, SCAN covers only the node that answers. Both commands have the same cursors.
    let name = 'TORC.SCAN';
    do {
      const page = await pageBy(name).catch((error: unknown) => {
        if (name === 'SCAN' || !(error instanceof TorcError && NEEDS_PLAIN_SCAN.has(error.code))) throw error;
        name = 'SCAN';
        return pageBy(name);
      });
      cursor = page.cursor;
      yield page.keys.filter((key) =>
        equalBytes(key, 0, Math.min(key.length, prefix.length), prefix, 0, prefix.length),
      );
    } while (cursor !== '0');
  }

  resolve(key: Uint8Array, id: string, call: PendingCall): Resolution | Promise<Resolution> {
    const level = call.level ?? this.#options.readLevel;
    const args = ['TORC.RESOLVE', key, id, ...levelWords(level)];
    return this.#ask(
      call,
      { key, args, mayRepeat: true, hasLevelOption: level !== undefined },
      parseResolveWriteOutcomeReply,
    );
  }

  eval(
    source: Uint8Array,
    keys: readonly Uint8Array[],
    rest: readonly Uint8Array[],
    call: PendingCall,
  ): ScriptValue | Promise<ScriptValue> {
    const connectionLevel = call.level ?? this.#options.writeLevel;
    const args = ['EVAL', source, String(keys.length), ...keys, ...rest];
    call.runsScript = true;
    return this.#ask(call, { key: keys[0], args, mayRepeat: false, connectionLevel }, parseEvalReply);
  }

  command(command: RawCommand, call: PendingCall): ScriptValue | Promise<ScriptValue> {
    const { words, key, access } = command;
    const wanted = call.level ?? (access === 'write' ? this.#options.writeLevel : this.#options.readLevel);
    if (access !== 'current-read') return this.#commandAt(wanted, command, call);
    if (wanted === undefined && words[0] === 'GET' && key !== undefined) return this.#getCurrent(key, command, call);
    return this.#commandAt(REPLICA_LEVELS.has(wanted) ? 'quorum' : wanted, command, call);
  }

  /**
   * The client does not know the default level: `one` may be stale, and naming `quorum` would weaken `strict`. So it
   * reads with TORC.GET, which reports its guarantee, and repeats the read at `quorum` only if that was too weak.
   */
  async #getCurrent(key: Uint8Array, get: RawCommand, call: PendingCall): Promise<ScriptValue> {
    let reading: Reading;
    try {
      reading = await this.read(key, call);
    } catch (error) {
      // The user may have the permission only for GET.
      if (!(error instanceof TorcError && error.code === 'denied')) throw error;
      return this.#commandAt(undefined, get, call);
    }
    if (reading.met === 'eventual') return this.#commandAt('quorum', get, call);
    // Only the node knows which sibling GET returns.
    if (reading.values.length > 1) return this.#commandAt(undefined, get, call);
    return parseEvalReply(reading.values[0] ?? null);
  }

  #commandAt(level: Level | undefined, command: RawCommand, call: PendingCall): ScriptValue | Promise<ScriptValue> {
    const { words, key, access, mayBlock } = command;
    call.runsScript = command.runsScript;
    const request: Request = {
      key,
      args: words,
      mayRepeat: access !== 'write',
      isRaw: true,
      mayBlock,
      readsAnyReplica: level === 'one' || level === 1,
      readsLocalReplica: level === 'local_one',
      connectionLevel: level,
    };
    return this.#ask(call, request, parseEvalReply);
  }

  publish(channel: Uint8Array, payload: Uint8Array, call: PendingCall): number | Promise<number> {
    return this.#ask(
      call,
      { key: undefined, args: ['PUBLISH', channel, payload], mayRepeat: false },
      parsePublishReply,
    );
  }

  subscribe(topics: SubscriptionTopics, sink: MessageSink, call: PendingCall): void | Promise<void> {
    return this.#channel.subscribe(topics, sink, call);
  }

  track(key: Uint8Array, onChange: () => void): KeyTracking {
    return this.#channel.track(key, onChange);
  }

  close(): Promise<void> {
    return this.#channel.close();
  }

  #ask<T>(call: PendingCall, request: Request, read: (reply: Reply) => T): T | Promise<T> {
    const reply = this.#channel.ask(request, call);
    return reply instanceof Promise ? reply.then((later) => resultOf(later, call, read)) : resultOf(reply, call, read);
  }
}

function resultOf<T>(reply: Reply, call: PendingCall, read: (reply: Reply) => T): T {
  try {
    return read(reply);
  } catch (error) {
    if (!(error instanceof CodecError)) throw error;
    const wrapped = new TorcError('protocol', `a node sent a malformed reply: ${error.message}`, { cause: error });
    throw call.isWrite ? toUnknownOutcomeError(wrapped, call) : wrapped;
  }
}

function levelWords(level: Level | undefined): readonly string[] {
  return level === undefined ? [] : ['LEVEL', String(level)];
}

/** Returns a glob pattern that matches every key with this prefix. */
function globOf(prefix: Uint8Array): Uint8Array {
  const bytes: number[] = [];
  for (const byte of prefix) {
    if ('*?[]\\^-'.includes(String.fromCharCode(byte))) bytes.push(0x5c);
    bytes.push(byte);
  }
  return Uint8Array.from([...bytes, 0x2a]);
}
