/**
 * Frames serialized values as an RDB file of Redis 7.0. Each method returns the bytes to append to the file, and adds
 * them to the checksum. Call `header` first and `end` last.
 */
import { asciiBytes } from '@torc/base/bytes';
import { Crc64 } from '../encodings/crc64.ts';
import type { RdbKey } from '../events.ts';
import { OPCODE, REDIS_7_0_RDB_VERSION } from '../format.ts';
import { RdbOutput } from './rdb-output.ts';

/** Buffer space reserved for a key's opcodes, lengths and timestamps. */
const FRAME_BYTES = 32;

export class RdbWriter {
  #checksum = new Crc64();
  #db: number | undefined;

  header(): Uint8Array {
    return this.more(asciiBytes(`REDIS${String(REDIS_7_0_RDB_VERSION).padStart(4, '0')}`));
  }

  library(code: Uint8Array): Uint8Array {
    const out = new RdbOutput(FRAME_BYTES + code.length);
    out.u8(OPCODE.library);
    out.string(code);
    return this.more(out.written);
  }

  /** `value` is a DUMP payload without its trailer, or the first part of one. Redis rejects a key that occurs twice. */
  key({ db, name, expiresAtMs }: RdbKey, value: Uint8Array): Uint8Array {
    const out = new RdbOutput(FRAME_BYTES + name.length + value.length);
    if (db !== this.#db) {
      out.u8(OPCODE.database);
      out.length(db);
      this.#db = db;
    }
    if (expiresAtMs !== undefined) {
      out.u8(OPCODE.expiryMs);
      out.timeMs(expiresAtMs);
    }
    // The name stands between the value's type and its content.
    out.u8(value[0] as number);
    out.string(name);
    out.raw(value.subarray(1));
    return this.more(out.written);
  }

  /** Continues the value of the latest key. */
  more(bytes: Uint8Array): Uint8Array {
    this.#checksum.update(bytes);
    return bytes;
  }

  /** Returns a function that forgets everything written from now on. The caller truncates the file. */
  savepoint(): () => void {
    const checksum = this.#checksum.copy();
    const db = this.#db;
    return () => {
      this.#checksum = checksum.copy();
      this.#db = db;
    };
  }

  end(): Uint8Array {
    return Uint8Array.of(...this.more(Uint8Array.of(OPCODE.end)), ...this.#checksum.digest());
  }
}
