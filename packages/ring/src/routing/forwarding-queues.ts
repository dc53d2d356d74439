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

/** The commands that travel to one node in one message. Use it only for the next command. */
export interface CommandRun<Command = ForwardedCommand> {
  /** The send time of the next command, on this node's monotonic clock. */
  readonly sentMs: number;
  /** The number of commands that were sent to the node before the next one. */
  readonly nextPlace: number;
  add(command: Command): void;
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
class PeerQueue implements CommandRun {
  readonly node: number;
  readonly commands: MessageBatch[] = [];
  readonly results: MessageBatch[] = [];
  /** The last batch of each list, while it has room. */
  openCommands: MessageBatch | undefined = undefined;
  openResults: MessageBatch | undefined = undefined;
  isQueued = false;
  sentMs = 0;
  nextPlace = 0;

  constructor(node: number) {
    this.node = node;
  }

  add(command: ForwardedCommand): void {
    const run = this.openCommands;
    assert(run !== undefined, 'a run is opened for each command');
    assert(command.gap <= run.counts.length, 'a command is in the same message as the one that it follows');
    run.writer.borrowRoom(command.body.length);
    writeCommand(run.writer, command);
    // If a withdrawal cannot be sent, its request may still have run, and must not be reported as unsent.
    run.counts.push(command.attempt > 0 || command.isFetch === true ? command.count : 0);
    this.nextPlace += 1;
    if (run.writer.end >= MESSAGE_BYTES) this.openCommands = undefined;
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

  /** Returns the run that takes the next command for the peer. */
  runTo(to: number): CommandRun {
    const known = this.#lanes.get(to);
    if (known?.openCommands !== undefined) return known;
    const lane = this.#enqueue(to);
    const run = this.#spare.pop() ?? new MessageBatch();
    lane.commands.push(run);
    lane.openCommands = run;
    lane.sentMs = run.sinceMs = this.#deps.clock.monotonicMs();
    return lane;
  }

  send(to: number, command: ForwardedCommand): void {
    this.runTo(to).add(command);
  }

  /** The distance from the command at `place` to the next one for this peer, or 0 if they cannot share a message. */
  gapAfter(to: number, place: number): number {
    const lane = this.#lanes.get(to);
    if (lane?.openCommands === undefined) return 0;
    const gap = lane.nextPlace - place;
    return gap <= lane.openCommands.counts.length ? gap : 0;
  }

  answer(to: number, end: ForwardedResult): void {
    const known = this.#lanes.get(to);
    const lane = known?.openResults === undefined ? this.#enqueue(to) : known;
    let run = lane.openResults;
    if (run === undefined) lane.results.push((run = this.#spare.pop() ?? new MessageBatch()));
    run.writer.borrowRoom(end.reply.length);
    writeResult(run.writer, end);
    run.counts.push(end.count);
    lane.openResults = run.writer.end < MESSAGE_BYTES ? run : undefined;
  }

  /** Call when the outgoing connection to the peer has closed. */
  lost(node: number): void {
    const lane = this.#lanes.get(node);
    this.clocks.forget(node);
    if (lane === undefined) return;
    lane.commands.length = 0;
    lane.nextPlace = 0;
    lane.openCommands = undefined;
    if (lane.results.length === 0) this.#lanes.delete(node);
  }

  /** Call when the incoming connection from the peer has closed. */
  left(node: number): void {
    const lane = this.#lanes.get(node);
    if (lane === undefined) return;
    lane.results.length = 0;
    lane.openResults = undefined;
    // Commands that were sent may still be unanswered, so their places must not be given to others.
    if (lane.nextPlace === 0) this.#lanes.delete(node);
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
      if (lane.results.length > 0) this.#sendResults(lane, nowMs);
      if (lane.commands.length > 0) this.#sendCommands(lane, onUnsent);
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
      if (run === lane.openCommands) lane.openCommands = undefined;
      this.#head.end = 0;
      writeCommandsHeader(this.#head, bootId, Math.floor(this.clocks.at(node, run.sinceMs)), run.counts.length);
      hasRoom &&= peers.send(node, run.toMessage(this.#head, stamps.last));
      if (!hasRoom) onUnsent(node, run.counts);
      this.#release(run);
    }
  }

  #sendResults(lane: PeerQueue, nowMs: number): void {
    const { node, results } = lane;
    const { peers, stamps } = this.#deps;
    for (let run = results[0]; run !== undefined; run = results[0]) {
      this.#head.end = 0;
      writeResultsHeader(this.#head, Math.floor(nowMs), run.counts.length);
      if (!peers.sendBack(node, run.toMessage(this.#head, stamps.last))) return;
      results.shift();
      if (run === lane.openResults) lane.openResults = undefined;
      this.#release(run);
    }
  }

  #enqueue(node: number): PeerQueue {
    let lane = this.#lanes.get(node);
    if (lane === undefined) this.#lanes.set(node, (lane = new PeerQueue(node)));
    if (!lane.isQueued) this.#queued.push(lane);
    lane.isQueued = true;
    return lane;
  }

  #release(run: MessageBatch): void {
    if (run.writer.bytes.length > LARGE_RUN_BYTES) return largeBuffers.give(run.writer.bytes);
    if (this.#spare.length >= MAX_SPARE_RUNS) return;
    run.writer.end = MAX_COMMAND_MESSAGE_HEADER_BYTES;
    run.counts.length = 0;
    this.#spare.push(run);
  }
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
