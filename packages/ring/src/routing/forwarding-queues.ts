/**
 * Collects forwarded commands and their results into batches, separately for each peer. Each batch is sent as one
 * message at the end of the event-loop turn. The message has a single send time for all its commands: that of the first
 * command.
 */
import { assert } from '@torc/base/assert';
import { ByteWriter } from '@torc/base/byte-writer';
import { copyBytes } from '@torc/base/bytes';
import { largeBuffers } from '@torc/base/large-buffers';
import type { Clock } from '@torc/base/ports/clock';
import type { PeerMessage } from '@torc/wire/peer/messages';
import type { HybridTimestampSource } from '@torc/node/time/hybrid-timestamp-source';
import type { Peers } from '../peers/peers.ts';
import {
  MAX_COMMAND_MESSAGE_HEADER_BYTES,
  type ForwardedCommand,
  type ForwardedResult,
  withdrawalScopeOf,
  writeCommand,
  writeCommandsHeader,
  writeResult,
  writeResultsHeader,
} from './command-codec.ts';

/** A batch of this size accepts no more commands or results. A single larger one is sent in its own message. */
const MESSAGE_BYTES: number = 512 * 1024;

/** A buffer larger than this is not reused. */
const LARGE_RUN_BYTES: number = 64 * 1024;
const MAX_SPARE_RUNS = 16;

/** Delay before trying again to send command results on a connection whose send queue was full. */
const RETRY_MS = 10;

/**
 * The allowance for clock drift: a peer's monotonic clock is assumed to advance at least this fraction as fast as this
 * node's.
 */
const MIN_RATE = 0.99;

export interface ForwardingQueuesDeps {
  readonly clock: Clock;
  readonly peers: Pick<Peers, 'send' | 'sendBack'>;
  readonly stamps: Pick<HybridTimestampSource, 'last'>;
  readonly bootId: number;
  /** Schedules a `flush` for the end of this event-loop turn. */
  wake(): void;
}

/** A batch of encoded commands or results that is sent as one message. Its buffer starts with space for the header. */
class MessageBatch {
  readonly writer = new ByteWriter(4096, MAX_COMMAND_MESSAGE_HEADER_BYTES);
  /** For each command or result in this batch, the sequence number of its request, or 0. */
  readonly counts: number[] = [];
  sinceMs = 0;

  /**
   * Copies the header `head` in front of this batch's contents, and returns the whole message. The returned bytes are
   * valid until this batch is reused.
   */
  toMessage(head: ByteWriter, stamp: number): PeerMessage {
    const { bytes, end } = this.writer;
    const start = MAX_COMMAND_MESSAGE_HEADER_BYTES - head.end;
    assert(start >= 0, 'the header fits in front of the batch');
    copyBytes(head.bytes, 0, head.end, bytes, start);
    return { kind: 'run', stamp, body: bytes.subarray(start, end) };
  }
}

/** The outgoing commands and results for one peer. */
class PeerQueue {
  readonly node: number;
  readonly commands: MessageBatch[] = [];
  readonly results: MessageBatch[] = [];
  isQueued = false;
  /** The number of commands so far. */
  sentCount = 0;

  constructor(node: number) {
    this.node = node;
  }
}

export class ForwardingQueues {
  readonly clocks: PeerClockBounds = new PeerClockBounds();
  readonly #deps: ForwardingQueuesDeps;
  readonly #lanes = new Map<number, PeerQueue>();
  /** The per-peer queues that have commands or results to send. */
  #queued: PeerQueue[] = [];
  readonly #spare: MessageBatch[] = [];
  readonly #head = new ByteWriter(MAX_COMMAND_MESSAGE_HEADER_BYTES);
  #isRetryScheduled = false;

  constructor(deps: ForwardingQueuesDeps) {
    this.#deps = deps;
  }

  /**
   * The send time that will be attached to the next command forwarded to peer `to`. Commands are sent in batches, and
   * all commands of a batch use the time at which the batch was started.
   */
  sendTimeMs(to: number): number {
    return this.#openRun(this.#queue(to)).sinceMs;
  }

  /** Returns the command's place among all commands for this peer. */
  send(to: number, command: ForwardedCommand): number {
    const lane = this.#queue(to);
    const run = this.#openRun(lane);
    assert(command.gap <= run.counts.length, 'a command is in the same message as the one that it follows');
    run.writer.borrowRoom(command.body.length);
    writeCommand(run.writer, command);
    // If a withdrawal cannot be sent, its request may still have run, and must not be reported as unsent.
    run.counts.push(withdrawalScopeOf(command) === undefined ? command.count : 0);
    lane.sentCount += 1;
    return lane.sentCount - 1;
  }

  /** The distance from the command at `place` to the next one for this peer, or 0 if they cannot share a message. */
  gapAfter(to: number, place: number): number {
    const lane = this.#lanes.get(to);
    if (lane === undefined) return 0;
    const gap = lane.sentCount - place;
    return gap <= (withRoom(lane.commands)?.counts.length ?? 0) ? gap : 0;
  }

  answer(to: number, end: ForwardedResult): void {
    const { results } = this.#queue(to);
    const run = withRoom(results) ?? this.#addRun(results);
    run.writer.borrowRoom(end.reply.length);
    writeResult(run.writer, end);
    run.counts.push(end.count);
  }

  /** Call when the outgoing connection to the peer has closed. */
  lost(node: number): void {
    const lane = this.#lanes.get(node);
    this.clocks.forget(node);
    if (lane === undefined) return;
    lane.commands.length = 0;
    if (lane.results.length === 0) this.#lanes.delete(node);
  }

  /** Call when the incoming connection from the peer has closed. */
  left(node: number): void {
    const lane = this.#lanes.get(node);
    if (lane === undefined) return;
    lane.results.length = 0;
    if (lane.commands.length === 0) this.#lanes.delete(node);
  }

  /**
   * Sends all pending batches. If a send queue is full, its commands are passed to `onUnsent`, and its results are
   * retried later.
   */
  flush(nowMs: number, onUnsent: (to: number, counts: readonly number[]) => void): void {
    const lanes = this.#queued;
    if (lanes.length === 0) return;
    this.#queued = [];
    for (const lane of lanes) {
      this.#sendResults(lane, nowMs);
      this.#sendCommands(lane, onUnsent);
      lane.isQueued = lane.results.length > 0;
      if (lane.isQueued) this.#queued.push(lane);
    }
    if (this.#queued.length === 0 || this.#isRetryScheduled) return;
    this.#isRetryScheduled = true;
    this.#deps.clock.setTimer(RETRY_MS, this.#onRetry);
  }

  readonly #onRetry = (): void => {
    this.#isRetryScheduled = false;
    if (this.#queued.length > 0) this.#deps.wake();
  };

  #sendCommands(lane: PeerQueue, onUnsent: (to: number, counts: readonly number[]) => void): void {
    const { bootId, peers, stamps } = this.#deps;
    const { commands, node } = lane;
    let hasRoom = true;
    for (let run = commands.shift(); run !== undefined; run = commands.shift()) {
      this.#head.end = 0;
      writeCommandsHeader(this.#head, bootId, Math.floor(this.clocks.at(node, run.sinceMs)), run.counts.length);
      hasRoom &&= peers.send(node, run.toMessage(this.#head, stamps.last));
      if (!hasRoom) onUnsent(node, run.counts);
      this.#release(run);
    }
  }

  #sendResults({ node, results }: PeerQueue, nowMs: number): void {
    const { peers, stamps } = this.#deps;
    for (let run = results[0]; run !== undefined; run = results[0]) {
      this.#head.end = 0;
      writeResultsHeader(this.#head, Math.floor(nowMs), run.counts.length);
      if (!peers.sendBack(node, run.toMessage(this.#head, stamps.last))) return;
      results.shift();
      this.#release(run);
    }
  }

  #openRun({ commands }: PeerQueue): MessageBatch {
    let run = withRoom(commands);
    if (run === undefined) {
      run = this.#addRun(commands);
      run.sinceMs = this.#deps.clock.monotonicMs();
    }
    return run;
  }

  #queue(node: number): PeerQueue {
    let lane = this.#lanes.get(node);
    if (lane === undefined) this.#lanes.set(node, (lane = new PeerQueue(node)));
    if (!lane.isQueued) this.#queued.push(lane);
    lane.isQueued = true;
    return lane;
  }

  #addRun(runs: MessageBatch[]): MessageBatch {
    const run = this.#spare.pop() ?? new MessageBatch();
    runs.push(run);
    return run;
  }

  #release(run: MessageBatch): void {
    if (run.writer.bytes.length > LARGE_RUN_BYTES) return largeBuffers.give(run.writer.bytes);
    if (this.#spare.length >= MAX_SPARE_RUNS) return;
    run.writer.end = MAX_COMMAND_MESSAGE_HEADER_BYTES;
    run.counts.length = 0;
    this.#spare.push(run);
  }
}

function withRoom(runs: readonly MessageBatch[]): MessageBatch | undefined {
  const last = runs.length === 0 ? undefined : (runs[runs.length - 1] as MessageBatch);
  return last !== undefined && last.writer.end < MESSAGE_BYTES ? last : undefined;
}

/**
 * Estimates a lower bound on each peer's monotonic clock. When this node forwards a command, it states the send time in
 * terms of the receiver's clock. The receiver can then detect that the command was delayed for too long, however much
 * the two nodes' wall clocks differ.
 */
class PeerClockBounds {
  readonly #readings = new Map<number, { readonly remoteMs: number; readonly oursMs: number }>();

  /**
   * A lower bound on the peer's monotonic clock at local time `nowMs`, or 0 if the peer has not reported its clock yet.
   */
  at(node: number, nowMs: number): number {
    const readings = this.#readings.get(node);
    return readings === undefined ? 0 : readings.remoteMs + MIN_RATE * (nowMs - readings.oursMs);
  }

  update(node: number, remoteMs: number, nowMs: number): void {
    if (remoteMs > this.at(node, nowMs)) this.#readings.set(node, { remoteMs, oursMs: nowMs });
  }

  /**
   * Discards the peer's clock reading, because the next connection may reach a restarted process with a different
   * monotonic clock.
   */
  forget(node: number): void {
    this.#readings.delete(node);
  }
}
