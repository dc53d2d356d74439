/**
 * The part of a search command that runs where the rows are, and its answer. On a ring both travel as bytes
 * (`docs/internals/protocols/peer-messages.md`).
 */
import { ByteReader } from '@torc/base/byte-reader';
import { ByteWriter } from '@torc/base/byte-writer';
import { latin1Text, writeLatin1 } from '@torc/base/bytes';
import type { Steps } from '@torc/json/steps';
import type { Statistics } from '../query/score.ts';
import { readRecord, type ResultRecord, writeRecord } from '../results/record.ts';
import type { DocumentCounts } from './info.ts';

/** `count` serves `FT.INFO`, `measure` finds the statistics for scores, and `scan` runs a pipeline's first stage. */
const TASK_KINDS = ['count', 'measure', 'scan'] as const;
const COMMANDS = ['search', 'aggregate'] as const;
const ANSWER_KINDS = ['missing', 'building', 'error', 'counts', 'statistics', 'partial'] as const;

export interface IndexTask {
  readonly kind: (typeof TASK_KINDS)[number];
  readonly indexId: number;
  readonly command: (typeof COMMANDS)[number];
  /** The command's arguments after the name of the index. */
  readonly args: readonly string[];
  /** See `ScanOptions`. */
  readonly spareCount: number;
  /** Without them, a scan that needs scores measures its own rows. */
  readonly statistics: Statistics | undefined;
}

/** The number of slot groups that were asked for, and of those whose build is complete. */
export interface BuildProgress {
  readonly groupCount: number;
  readonly builtCount: number;
}

export type IndexAnswer =
  /** A majority has been read, and the index does not exist. */
  | { readonly kind: 'missing' }
  | ({ readonly kind: 'building' } & BuildProgress)
  /** The whole error reply. */
  | { readonly kind: 'error'; readonly message: string }
  | ({ readonly kind: 'counts' } & DocumentCounts & BuildProgress)
  | ({ readonly kind: 'statistics' } & Statistics)
  | { readonly kind: 'partial'; readonly count: number; readonly records: readonly ResultRecord[] };

export function encodeTask({ kind, indexId, command, args, spareCount, statistics }: IndexTask): Uint8Array {
  const out = new ByteWriter();
  out.u8(TASK_KINDS.indexOf(kind));
  out.u53(indexId);
  out.u8(COMMANDS.indexOf(command));
  out.varint(spareCount);
  out.varint(args.length);
  for (const arg of args) writeText(out, arg);
  if (statistics !== undefined) writeStatistics(out, statistics);
  return out.written;
}

/** Throws a `CodecError` if the bytes are malformed. */
export function decodeTask(bytes: Uint8Array): IndexTask {
  const reader = new ByteReader('search task', bytes);
  const kind = reader.choice(TASK_KINDS, 'kind of task');
  const indexId = reader.u53();
  const command = reader.choice(COMMANDS, 'command');
  const spareCount = reader.varint();
  const args = Array.from({ length: readCount(reader) }, () => readText(reader));
  const statistics = reader.isDone ? undefined : readStatistics(reader);
  reader.finish();
  return { kind, indexId, command, args, spareCount, statistics };
}

/** An answer that exceeds `maxBytes` becomes an error. */
export function* encodeAnswer(answer: IndexAnswer, maxBytes: number): Steps<Uint8Array> {
  const out = new ByteWriter();
  out.u8(ANSWER_KINDS.indexOf(answer.kind));
  if ('groupCount' in answer) for (const count of [answer.groupCount, answer.builtCount]) out.varint(count);
  if (answer.kind === 'error') writeText(out, answer.message);
  if (answer.kind === 'counts') for (const count of [answer.indexedCount, answer.failedCount]) out.varint(count);
  if (answer.kind === 'statistics') writeStatistics(out, answer);
  if (answer.kind !== 'partial') return out.written;
  out.varint(answer.count);
  for (const record of answer.records) {
    writeRecord(out, record);
    if (out.end > maxBytes) {
      const message = `ERR the results of one node exceed ${maxBytes} bytes: narrow the query, or load fewer fields`;
      return yield* encodeAnswer({ kind: 'error', message }, maxBytes);
    }
    yield;
  }
  return out.written;
}

/** Throws a `CodecError` if the bytes are malformed. */
export function* decodeAnswer(bytes: Uint8Array): Steps<IndexAnswer> {
  const reader = new ByteReader('search answer', bytes);
  const kind = reader.choice(ANSWER_KINDS, 'kind of answer');
  if (kind === 'missing') return { kind };
  if (kind === 'error') return { kind, message: readText(reader) };
  if (kind === 'statistics') return { kind, ...readStatistics(reader) };
  if (kind !== 'partial') {
    const progress = { groupCount: reader.varint(), builtCount: reader.varint() };
    if (kind === 'building') return { kind, ...progress };
    return { kind, ...progress, indexedCount: reader.varint(), failedCount: reader.varint() };
  }
  const count = reader.varint();
  const records: ResultRecord[] = [];
  while (!reader.isDone) {
    records.push(readRecord(reader));
    yield;
  }
  return { kind, count, records };
}

function writeStatistics(out: ByteWriter, { rowCount, totalLength, candidateCounts }: Statistics): void {
  out.f64(rowCount);
  out.f64(totalLength);
  out.varint(candidateCounts.length);
  for (const count of candidateCounts) out.f64(count);
}

function readStatistics(reader: ByteReader): Statistics {
  const [rowCount, totalLength] = [reader.f64(), reader.f64()];
  return { rowCount, totalLength, candidateCounts: Array.from({ length: readCount(reader) }, () => reader.f64()) };
}

function readCount(reader: ByteReader): number {
  const count = reader.varint();
  reader.need(count);
  return count;
}

function writeText(out: ByteWriter, text: string): void {
  out.varint(text.length);
  const at = out.grow(text.length);
  writeLatin1(out.bytes, at, text);
}

function readText(reader: ByteReader): string {
  return latin1Text(reader.raw(reader.varint()));
}
