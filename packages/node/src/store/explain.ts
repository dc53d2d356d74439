/** Explains a read of a key step by step, by tracing the real read path. */
import { slotOf } from '@torc/base/position';
import { DamageError } from '@torc/base/errors';
import type { Clock } from '@torc/base/ports/clock';
import { decodeRecord } from '@torc/base/record/codec';
import { isLive } from '@torc/base/record/visibility';
import type { Sibling, TorcRecord } from '@torc/base/record/record';
import { TYPE_NAMES } from '@torc/base/record/value-type';
import type { Engine } from '@torc/storage/engine';
import type { EngineKey } from '@torc/storage/key';
import type { ReadTrace, TableLookupVerdict } from '@torc/storage/read/read-trace';
import { RecordView } from '@torc/storage/read/record-view';

/** Returns lines of the form `name: text`, which are both human-readable and parsable. */
export function explainKey(engine: Engine, clock: Clock, wallMs: number, key: EngineKey): string[] {
  const trace = new Trace();
  const view = new RecordView();
  const beganMs = clock.monotonicMs();
  const lines = [`key: database ${key.bucket}, slot ${slotOf(key.position)}, position ${hexOf(key.position)}`];
  let [found, isFlushed] = [false, false];
  try {
    found = engine.explain(key, view, trace);
    isFlushed = found && engine.flushMarks.hides(key, view.bytes, view.start);
  } catch (error) {
    if (!(error instanceof DamageError)) throw error;
    trace.lines.push(`damaged: ${error.message}`);
  }
  const tookMs = clock.monotonicMs() - beganMs;
  lines.push(...trace.lines);
  if (isFlushed) lines.push('record: deleted by a flush, and not freed yet');
  else if (found) lines.push(...recordLines(decodeRecord(view.bytes, view.start, view.end), wallMs, view.pendingBatch));
  else lines.push('record: none');
  lines.push(
    `blocks: ${trace.inMemory} in memory, ${trace.fromDisk} from the disk (${trace.diskBytes} bytes)`,
    `time: ${us(tookMs)} in all, ${us(trace.diskMs)} of it for the disk, ${us(tookMs - trace.diskMs)} for the rest`,
  );
  return lines;
}

class Trace implements ReadTrace {
  readonly lines: string[] = [];
  inMemory = 0;
  fromDisk = 0;
  diskBytes = 0;
  diskMs = 0;
  readonly #seenLines = new Set<string>();
  readonly #blocks = new Set<string>();

  memtable(frozen: number, verdict: string): void {
    this.#addLine(`${frozen === 0 ? 'memtable' : `frozen memtable ${frozen}`}: ${verdict}`);
  }

  keptMemtable(verdict: string): void {
    this.#addLine(`memtable flushed last: ${verdict}`);
  }

  recordCache(verdict: string): void {
    this.#addLine(`record cache: ${verdict}`);
  }

  table(number: number, rank: number, verdict: TableLookupVerdict): void {
    this.#addLine(`table ${number} (${rank === 0 ? 'bottom' : `run ${rank}`}): ${verdict}`);
  }

  block(table: number, offset: number, bytes: number, source: 'memory' | 'disk', tookMs: number): void {
    const name = `${table} ${offset}`;
    if (source === 'memory') {
      if (!this.#blocks.has(name)) this.inMemory += 1;
      this.#blocks.add(name);
      return;
    }
    this.#blocks.add(name);
    this.fromDisk += 1;
    this.diskBytes += bytes;
    this.diskMs += tookMs;
    this.#addLine(`block of table ${table} at ${offset}: ${bytes} bytes from the disk in ${us(tookMs)}`);
  }

  /** Skips duplicates, because a read that had to wait for the disk repeats its steps. */
  #addLine(line: string): void {
    if (this.#seenLines.has(line)) return;
    this.#seenLines.add(line);
    this.lines.push(line);
  }
}

function recordLines(record: TorcRecord, wallMs: number, pendingBatch: number): string[] {
  const lines = record.siblings.map((sibling, at) => {
    const expiry = sibling.expiresAtMs === undefined ? '' : `, expires at ${sibling.expiresAtMs} ms`;
    const fate = isLive(sibling, wallMs) ? '' : sibling.tombstone === true ? '' : ' (expired)';
    return `${at === 0 ? 'winner' : 'sibling'}: dot (${sibling.dot.actor}, ${sibling.dot.stamp}), ${formatSiblingValue(sibling)}${expiry}${fate}`;
  });
  const vector = record.vector.map(({ actor, since, upto }) => `${actor}: ${since}..${upto}`).join(', ');
  lines.push(`version vector: ${vector}`);
  lines.push(
    pendingBatch === 0 ? 'durable: yes' : `durable: not before batch ${pendingBatch} is synced to the commit log`,
  );
  return lines;
}

function us(ms: number): string {
  return `${Math.max(0, ms * 1000).toFixed(1)} us`;
}

function hexOf(position: number): string {
  return `0x${position.toString(16).padStart(8, '0')}`;
}

/** Describes the content of a version without showing it. */
export function formatSiblingValue({ tombstone, type, value }: Sibling): string {
  if (tombstone === true) return 'deleted';
  return type === undefined ? `${value.length} bytes` : `${TYPE_NAMES[type]} with a head of ${value.length} bytes`;
}
