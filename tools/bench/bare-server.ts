/**
 * The bare prototype of the RESP bench (`--bare`): the source of the aim for SET. One process, keys and
 * values as bytes in one arena behind an open-addressing table, parsing as the floor does, and one append and one fdatasync
 * for each turn of the event loop before its replies leave. Of what a store needs it has nothing else: no record, clock or
 * checksum, no undo, no bound, no start. What it reaches is what this runtime and this machine can give a durable SET.
 *
 * Its log is written ahead once and then gone round in, so that no sync waits for a file to become longer. It trusts its one
 * client, redis-benchmark: arrays of bulk strings, SET and GET and nothing else. Never expose it to anything but loopback.
 *
 * Run by the bench as `node bare-server.ts FOLDER`; prints `bare ready port=N`.
 */
import { fdatasyncSync, fsyncSync, openSync, writeSync } from 'node:fs';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { join } from 'node:path';

const LF = 10;
const CR = 13;
const DOLLAR = 36;
const STAR = 42;
const LOWER_S = 115;
const TO_LOWER = 0x20;
const REPLY_BYTES = 64 * 1024;
const SLOTS = 1 << 20;
const ARENA_BYTES = 256 * 1024 * 1024;
const LOG_BYTES = 64 * 1024 * 1024;
const BATCH_BYTES = 16 * 1024 * 1024;
/** Below this a copy byte by byte is faster than the call of `set`. */
const SHORT_BYTES = 24;

const ok = Buffer.from('+OK\r\n', 'latin1');
const none = Buffer.from('$-1\r\n', 'latin1');

/** Keys and values: at `ref` the lengths of both, then the bytes of both. 0 is no ref. */
const arena = Buffer.allocUnsafeSlow(ARENA_BYTES);
const words = new DataView(arena.buffer, arena.byteOffset, arena.length);
let arenaEnd = 8;
const refs = new Uint32Array(SLOTS);
const hashes = new Int32Array(SLOTS);

const batch = Buffer.allocUnsafeSlow(BATCH_BYTES);
let batchEnd = 0;
const log = openSync(join(process.argv[2] ?? '.', 'log'), 'w');
let logAt = 0;

function copy(from: Buffer, start: number, end: number, to: Buffer, at: number): void {
  if (end - start > SHORT_BYTES) from.copy(to, at, start, end);
  else for (let i = start, j = at; i < end; i++, j++) to[j] = from[i] as number;
}

function hashOf(bytes: Buffer, start: number, end: number): number {
  let hash = 0x811c9dc5;
  for (let i = start; i < end; i++) hash = Math.imul(hash ^ (bytes[i] as number), 0x01000193);
  return hash ^ (hash >>> 15);
}

/** The slot of the key, or the free one where it belongs. */
function slotOf(bytes: Buffer, start: number, end: number, hash: number): number {
  for (let slot = hash & (SLOTS - 1); ; slot = (slot + 1) & (SLOTS - 1)) {
    const ref = refs[slot] as number;
    if (ref === 0) return slot;
    if (hashes[slot] !== hash || words.getUint32(ref, true) !== end - start) continue;
    let i = start;
    for (let j = ref + 8; i < end && bytes[i] === arena[j]; i++, j++);
    if (i === end) return slot;
  }
}

function setValue(bytes: Buffer, keyStart: number, keyEnd: number, valueStart: number, valueEnd: number): void {
  const hash = hashOf(bytes, keyStart, keyEnd);
  const slot = slotOf(bytes, keyStart, keyEnd, hash);
  const [keyBytes, valueBytes] = [keyEnd - keyStart, valueEnd - valueStart];
  let ref = refs[slot] as number;
  if (ref === 0 || words.getUint32(ref + 4, true) !== valueBytes) {
    if (arenaEnd + 8 + keyBytes + valueBytes > ARENA_BYTES) throw new Error('the bare prototype has no more room');
    ref = arenaEnd;
    arenaEnd += 8 + keyBytes + valueBytes;
    words.setUint32(ref, keyBytes, true);
    words.setUint32(ref + 4, valueBytes, true);
    copy(bytes, keyStart, keyEnd, arena, ref + 8);
    refs[slot] = ref;
    hashes[slot] = hash;
  }
  copy(bytes, valueStart, valueEnd, arena, ref + 8 + keyBytes);
}

/** What arrived is what is logged. */
function logCommand(bytes: Buffer, start: number, end: number): void {
  if (batchEnd + end - start > BATCH_BYTES) commit();
  copy(bytes, start, end, batch, batchEnd);
  batchEnd += end - start;
}

function commit(): void {
  if (batchEnd === 0) return;
  if (logAt + batchEnd > LOG_BYTES) logAt = 0;
  writeSync(log, batch, 0, batchEnd, logAt);
  fdatasyncSync(log);
  logAt += batchEnd;
  batchEnd = 0;
}

class Connection {
  readonly #socket: Socket;
  #reply = Buffer.allocUnsafeSlow(REPLY_BYTES);
  #used = 0;
  /** The beginning of a command whose rest has not arrived. */
  #rest: Buffer | undefined;
  isDirty = false;
  readonly #starts = new Int32Array(3);
  readonly #ends = new Int32Array(3);

  constructor(socket: Socket) {
    this.#socket = socket;
    socket.setNoDelay(true);
    socket.on('data', (chunk: Buffer) => this.#take(chunk));
    socket.on('error', () => socket.destroy());
  }

  #take(chunk: Buffer): void {
    const bytes = this.#rest === undefined ? chunk : Buffer.concat([this.#rest, chunk]);
    this.#rest = undefined;
    let at = 0;
    while (at < bytes.length) {
      const end = this.#command(bytes, at);
      if (end < 0) {
        this.#rest = Buffer.from(bytes.subarray(at));
        break;
      }
      at = end;
    }
    flushLater(this);
  }

  /** Runs the command that begins at `start`; returns where it ends, or -1 when its end has not arrived. */
  #command(bytes: Buffer, start: number): number {
    if (bytes[start] !== STAR) throw new Error('the bare prototype reads arrays of bulk strings only');
    const length = bytes.length;
    let at = start + 1;
    let parts = 0;
    for (; at < length && bytes[at] !== LF; at++) if (bytes[at] !== CR) parts = parts * 10 + (bytes[at] as number) - 48;
    at += 1;
    for (let part = 0; part < parts; part++) {
      if (at >= length) return -1;
      if (bytes[at] !== DOLLAR) throw new Error('the bare prototype reads arrays of bulk strings only');
      let size = 0;
      for (at += 1; at < length && bytes[at] !== LF; at++)
        if (bytes[at] !== CR) size = size * 10 + (bytes[at] as number) - 48;
      if (part < 3) {
        this.#starts[part] = at + 1;
        this.#ends[part] = at + 1 + size;
      }
      at += size + 3;
    }
    if (at > length) return -1;
    const isSet = ((bytes[this.#starts[0] as number] as number) | TO_LOWER) === LOWER_S && parts === 3;
    const [keyStart, keyEnd] = [this.#starts[1] as number, this.#ends[1] as number];
    if (isSet) {
      setValue(bytes, keyStart, keyEnd, this.#starts[2] as number, this.#ends[2] as number);
      logCommand(bytes, start, at);
      this.#answer(ok, 0, ok.length);
    } else {
      this.#get(bytes, keyStart, keyEnd);
    }
    return at;
  }

  #get(bytes: Buffer, keyStart: number, keyEnd: number): void {
    const ref = refs[slotOf(bytes, keyStart, keyEnd, hashOf(bytes, keyStart, keyEnd))] as number;
    if (ref === 0) return this.#answer(none, 0, none.length);
    const size = words.getUint32(ref + 4, true);
    const from = ref + 8 + words.getUint32(ref, true);
    const head = Buffer.from(`$${size}\r\n`, 'latin1');
    this.#answer(head, 0, head.length);
    this.#answer(arena, from, from + size);
    this.#answer(ok, ok.length - 2, ok.length);
  }

  #answer(reply: Buffer, start: number, end: number): void {
    if (this.#used + end - start > this.#reply.length) {
      const larger = Buffer.allocUnsafeSlow(2 * this.#reply.length + end - start);
      this.#reply.copy(larger, 0, 0, this.#used);
      this.#reply = larger;
    }
    copy(reply, start, end, this.#reply, this.#used);
    this.#used += end - start;
  }

  flush(): void {
    if (this.#used === 0 || this.#socket.destroyed) return;
    this.#socket.write(this.#reply.subarray(0, this.#used));
    // A write that the kernel took at once leaves nothing behind; otherwise the stream still holds these bytes.
    if (this.#socket.writableLength > 0) this.#reply = Buffer.allocUnsafeSlow(this.#reply.length);
    this.#used = 0;
  }
}

let dirty: Connection[] = [];

function flushLater(connection: Connection): void {
  if (connection.isDirty) return;
  connection.isDirty = true;
  if (dirty.length === 0) setImmediate(endTurn);
  dirty.push(connection);
}

function endTurn(): void {
  const connections = dirty;
  dirty = [];
  commit();
  for (const connection of connections) {
    connection.isDirty = false;
    connection.flush();
  }
}

const zeros = Buffer.alloc(1024 * 1024);
for (let at = 0; at < LOG_BYTES; at += zeros.length) writeSync(log, zeros, 0, zeros.length, at);
fsyncSync(log);
const server = createServer((socket) => void new Connection(socket));
server.listen(0, '127.0.0.1', () => {
  process.stdout.write(`bare ready port=${(server.address() as AddressInfo).port}\n`);
});
process.on('SIGTERM', () => process.exit(0));
