/**
 * The sources of the scripts that a node knows, by SHA-1. The cache is bounded, and a client that gets NOSCRIPT sends
 * its script again. Scripts from EVAL are evicted before those from SCRIPT LOAD, because programs that build their
 * scripts dynamically use EVAL. Within each group, the oldest is evicted first.
 */
import { latin1Text } from '@torc/base/bytes';
import { sha1Hex } from '@torc/base/sha1';
import { byteAt } from '@torc/lua/runtime/values';
import type { LuaProgramSource } from './lua/bridge.ts';
import { MAX_SOURCE_BYTES } from './lua/interpreter.ts';

/** Published in `docs/reference/limits.md`. */
const MAX_BYTES = 32 * 1024 * 1024;
const MAX_SCRIPTS = 10_000;

export const SHA1_HEX_LENGTH = 40;
const RECENT_SLOTS = 256;
/** The longest string whose characters V8 hashes. */
const MAX_HASHED_LENGTH = 16_383;

export class ScriptCache {
  /** The total size of the sources. */
  sizeBytes = 0;
  readonly #evaluated = new Map<string, LuaProgramSource>();
  readonly #loaded = new Map<string, LuaProgramSource>();
  /** Saves hashing the source at each EVAL. The keys are those of `sourceKeyOf`. */
  readonly #bySource = new Map<string | number, LuaProgramSource>();
  /** Recently used programs, by a hash of their SHA-1 or source, so that a lookup need not create a string. */
  readonly #recent = Array.from<LuaProgramSource | undefined>({ length: RECENT_SLOTS });

  get count(): number {
    return this.#evaluated.size + this.#loaded.size;
  }

  /** `sha` must be in lower case. */
  find(sha: string): LuaProgramSource | undefined {
    return this.#loaded.get(sha) ?? this.#evaluated.get(sha);
  }

  /** Looks up the script whose hexadecimal SHA-1, in upper or lower case, begins at `bytes[start]`. */
  findAt(bytes: Uint8Array, start: number): LuaProgramSource | undefined {
    let hash = 0;
    for (let i = 0; i < 4; i += 1) hash = hash * 31 + (bytes[start + i] as number);
    const slot = hash % RECENT_SLOTS;
    const recent = this.#recent[slot];
    if (recent !== undefined && isAt(recent.sha, bytes, start)) return recent;
    return (this.#recent[slot] = this.find(latin1Text(bytes, start, start + SHA1_HEX_LENGTH).toLowerCase()));
  }

  /** Like `findBySource`, for the source in `bytes` from `start` to `end`. */
  findSourceAt(bytes: Uint8Array, start: number, end: number): LuaProgramSource | undefined {
    const length = end - start;
    const slot = (length * 31 + (bytes[start + (length >>> 1)] ?? 0)) % RECENT_SLOTS;
    const recent = this.#recent[slot];
    if (recent?.source.length === length && isAt(recent.source, bytes, start)) return recent;
    if (length > MAX_SOURCE_BYTES) return undefined;
    return (this.#recent[slot] = this.findBySource(latin1Text(bytes, start, end)));
  }

  findBySource(source: string): LuaProgramSource | undefined {
    const known = this.#bySource.get(sourceKeyOf(source));
    return known?.source === source ? known : undefined;
  }

  /** Returns the program with this source, without adding it. */
  programOf(source: string): LuaProgramSource {
    return this.findBySource(source) ?? { sha: sha1Hex(source), source };
  }

  add(program: LuaProgramSource, from: 'eval' | 'load'): void {
    const { sha, source } = program;
    if (this.#loaded.has(sha) || (from === 'eval' && this.#evaluated.has(sha))) return;
    this.#remove(this.#evaluated.get(sha));
    while (this.count >= MAX_SCRIPTS || this.sizeBytes + source.length > MAX_BYTES) {
      this.#remove((this.#evaluated.size > 0 ? this.#evaluated : this.#loaded).values().next().value);
    }
    (from === 'eval' ? this.#evaluated : this.#loaded).set(sha, program);
    this.#bySource.set(sourceKeyOf(source), program);
    this.sizeBytes += source.length;
  }

  clear(): void {
    for (const map of [this.#evaluated, this.#loaded, this.#bySource]) map.clear();
    this.#recent.fill(undefined);
    this.sizeBytes = 0;
  }

  #remove(program: LuaProgramSource | undefined): void {
    if (program === undefined) return;
    this.#evaluated.delete(program.sha);
    this.#loaded.delete(program.sha);
    const key = sourceKeyOf(program.source);
    if (this.#bySource.get(key) === program) this.#bySource.delete(key);
    this.#recent.fill(undefined);
    this.sizeBytes -= program.source.length;
  }
}

/**
 * V8's hash of a long string is its length, so a `Map` would compare a source with all others of that length. Only the
 * newest of them is indexed instead.
 */
function sourceKeyOf(source: string): string | number {
  return source.length > MAX_HASHED_LENGTH ? source.length : source;
}

function isAt(text: string, bytes: Uint8Array, start: number): boolean {
  for (let i = 0, { length } = text; i < length; i += 1) if (byteAt(text, i) !== bytes[start + i]) return false;
  return true;
}
