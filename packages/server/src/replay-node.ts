/**
 * A temporary standalone node without a port, in which `torc import` replays an append-only file. Its data is on disk,
 * so its memory use does not grow with the data.
 *
 * Its expiry clock is frozen at the start of 1970, so no key expires. This matches a Redis server that is loading such
 * a file: a key exists until a command deletes it, even if its expiry time has long passed.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { argsFromValues, type CommandArgValues } from '@torc/commands/args';
import { Call } from '@torc/commands/call';
import type { Command } from '@torc/commands/command';
import { dispatch, subcommandOf } from '@torc/commands/dispatch';
import { DecodingReplyBuffer } from '@torc/commands/embedded/decoding-reply-buffer';
import { type EmbeddedHost, startEmbeddedHost } from '@torc/commands/embedded/embedded-host';
import { execute } from '@torc/commands/execute';
import { Session } from '@torc/commands/session';
import { keyIndexesOfSpec } from '@torc/commands/table/keys';
import type { Bucket } from '@torc/node/bucket';
import { composeNode } from '@torc/node/compose';
import type { TorcNode } from '@torc/node/node';
import { MAX_VALUE_BYTES } from '@torc/node/limits';
import type { Reply } from '@torc/wire/resp/reply';
import { NodeRuntime } from './runtime.ts';
import { ScriptThreads } from './scripts/script-threads.ts';

export const REPLAY_DATABASE_COUNT = 1024;
/** The Unix time at which the expiry clock is frozen. */
export const REPLAY_CLOCK_MS = 1;

const MIB = 1024 * 1024;
const ENGINE = {
  memoryBytes: 96 * MIB,
  memtableBytes: 16 * MIB,
  aheadBytes: 0,
  reserveBytes: 0,
  scrubBytesPerSecond: 0,
};

export class ReplayNode {
  readonly #directory: string;
  readonly #runtime: NodeRuntime;
  readonly #workers = new ScriptThreads();
  readonly #host: EmbeddedHost;
  readonly #reply = new DecodingReplyBuffer();
  readonly #call: Call;
  /** The newest commit log batch that contains writes of a replayed command. */
  #batch = 0;
  #hasLostWrites = false;

  private constructor(directory: string, runtime: NodeRuntime, node: TorcNode) {
    this.#directory = directory;
    this.#runtime = runtime;
    this.#host = startEmbeddedHost(node, runtime.ports, this.#workers);
    this.#call = new Call(this.#host, new Session(this.#reply), argsFromValues([]));
    const { batches } = this.#host;
    runtime.server = {
      durable: (batch) => batches.durable(batch),
      refused: (batch) => {
        this.#hasLostWrites = true;
        batches.refused(batch);
      },
      stopped: (error) => {
        this.#hasLostWrites = true;
        batches.stopped(error);
      },
    };
  }

  /** Creates the node in a new temporary directory, which `close` removes. */
  static async open(): Promise<ReplayNode> {
    const dataDirectory = await mkdtemp(join(tmpdir(), 'torc-import-'));
    let runtime: NodeRuntime | undefined;
    try {
      runtime = await NodeRuntime.acquireSilently({ dataDirectory, maxValueBytes: MAX_VALUE_BYTES, engine: ENGINE });
      const buckets = Array.from(
        { length: REPLAY_DATABASE_COUNT },
        (_, db): Bucket => ({ name: `db${db}`, db, conflict: 'latest' }),
      );
      const options = { ...runtime.options, buckets, frozenExpiryClockMs: REPLAY_CLOCK_MS };
      return new ReplayNode(dataDirectory, runtime, await composeNode(runtime.ports, runtime.listener, options));
    } catch (error) {
      await runtime?.close();
      await rm(dataDirectory, { recursive: true, force: true });
      throw error;
    }
  }

  /** Runs a command, and does not wait for the disk. Calls must not overlap. A blocking command does not block. */
  run(db: number, words: CommandArgValues): Reply | Promise<Reply> {
    const call = this.#call;
    call.session.db = db;
    call.args = argsFromValues(words, call.args);
    call.begin();
    const command = dispatch(call, this.#host.table);
    return command === undefined ? this.#reply.take() : this.#execute(command);
  }

  /** Returns the indexes of the keys that a command may change, or `undefined` if the command is unknown. */
  changedKeysOf(words: CommandArgValues): readonly number[] | undefined {
    const call = this.#call;
    const args = (call.args = argsFromValues(words));
    const base = this.#host.table.find(args.bytes, args.starts[0] as number, args.ends[0] as number);
    const command = base?.subcommands === undefined || args.count < 2 ? base : subcommandOf(call, base);
    return command?.keySpecs.flatMap((spec) => (spec.flags.includes('RO') ? [] : keyIndexesOfSpec(spec, args)));
  }

  /**
   * Waits until all writes so far are durable. Call it regularly, so that flushes and compactions can keep up. Resolves
   * to false if any write was lost because the disk is full or has failed.
   */
  async sync(): Promise<boolean> {
    if (!this.#hasLostWrites && this.#batch > this.#host.node.engine.durableBatch) {
      await Promise.allSettled([this.#host.batches.wait(this.#batch)]);
    }
    return !this.#hasLostWrites;
  }

  async close(): Promise<void> {
    try {
      await this.#host.node.close();
    } finally {
      this.#workers.close();
      await this.#runtime.close();
      await rm(this.#directory, { recursive: true, force: true });
    }
  }

  #execute(command: Command): Reply | Promise<Reply> {
    const waiting = execute(this.#call, command);
    if (waiting === undefined) return this.#takeReply();
    return waiting.repeat(() => (execute(this.#call, command, waiting) === undefined ? this.#takeReply() : undefined));
  }

  #takeReply(): Reply {
    const call = this.#call;
    call.forgetLargeValues();
    this.#batch = Math.max(this.#batch, call.waitBatch);
    // Discard published messages, because this node has no subscribers.
    if (call.session.outbox.size > 0) call.session.outbox.take();
    return this.#reply.take();
  }
}
