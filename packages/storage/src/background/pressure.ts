/**
 * How much writers are slowed: not at all while flushes and compactions keep up, then more and more, never to a stop.
 * A pure function of what is behind.
 */
import { Refusal } from '@torc/base/errors';
import type { EngineParts } from '../engine-parts.ts';
import type { EngineOptions } from '../options.ts';

export interface Backlog {
  /** Bytes in memtables that are not tables yet, the active one included. */
  readonly unflushedBytes: number;
  readonly memtableBytes: number;
  /** Runs that a read may have to ask. */
  readonly runs: number;
  /** The recent speed of flushes. */
  readonly flushBytesPerSecond: number;
}

/** An engine's backlog; `undefined` while it has no tables and no frozen memtable. */
export function backlogOf(
  { memtables, shelf, flusher }: Pick<EngineParts, 'memtables' | 'shelf' | 'flusher'>,
  { memtableBytes }: Pick<EngineOptions, 'memtableBytes'>,
): Backlog | undefined {
  const runs = shelf.current.runs.length;
  if (memtables.frozen.length === 0 && runs === 0) return undefined;
  return { unflushedBytes: memtables.usedBytes, memtableBytes, runs, flushBytesPerSecond: flusher.bytesPerSecond };
}

/** Slowing begins when so many memtables' worth is not flushed, and is hardest at so many. */
const FREE_MEMTABLES = 2;
const FULL_MEMTABLES = 3.5;

const FREE_RUNS = 16;
const FULL_RUNS = 40;

/** There, writers go at this share of the speed of flushes; beyond, at a third of it for each memtable more. */
const MIN_SHARE = 0.1;
const SHARE_A_MEMTABLE = 1 / 3;

/** A batch waits no longer than this, however large it is. */
const MAX_DELAY_MS = 500;

/** How long a batch of so many bytes waits, in ms. */
export function delayMs(openBytes: number, backlog: Backlog | undefined): number {
  const pressure = pressureOf(backlog);
  if (pressure <= 0 || backlog === undefined) return 0;
  const beyond = Math.max(backlog.unflushedBytes / backlog.memtableBytes - FULL_MEMTABLES, 0);
  const share = (1 + (MIN_SHARE - 1) * pressure) * SHARE_A_MEMTABLE ** beyond;
  return Math.min((openBytes / (share * backlog.flushBytesPerSecond)) * 1000, MAX_DELAY_MS);
}

/** 0: nothing is behind. 1: as much as there should ever be. */
export function pressureOf(backlog: Backlog | undefined): number {
  if (backlog === undefined) return 0;
  const { unflushedBytes, memtableBytes, runs } = backlog;
  const memtables = unflushedBytes / memtableBytes;
  return Math.max(between(FREE_MEMTABLES, FULL_MEMTABLES, memtables), between(FREE_RUNS, FULL_RUNS, runs), 0);
}

function between(low: number, high: number, value: number): number {
  return Math.min((value - low) / (high - low), 1);
}

/** Writes are refused when so many memtables' worth could not be flushed. */
const MAX_MEMTABLES = 8;

export function isMemoryFull(usedBytes: number, memtableBytes: number): boolean {
  return usedBytes > MAX_MEMTABLES * memtableBytes;
}

/** Changes from another node cannot be refused one by one, so they may go this far beyond that. */
const OVERRUN_BYTES: number = 8 * 1024 * 1024;

export function isOverrun(usedBytes: number, memtableBytes: number): boolean {
  return usedBytes > MAX_MEMTABLES * memtableBytes + OVERRUN_BYTES;
}

/** Throws a `Refusal` when neither disk nor memory has room for a write. */
export function requireRoom(isDiskFull: boolean, usedBytes: number, memtableBytes: number): void {
  if (isDiskFull) {
    throw new Refusal('disk-full', 'the disk is full: nothing was written; reads and deletes still work');
  }
  if (!isMemoryFull(usedBytes, memtableBytes)) return;
  const why = 'writes come faster than this node can bring them into tables: nothing was written; try again later';
  throw new Refusal('memory-full', why);
}
