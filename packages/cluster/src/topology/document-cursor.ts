/** The fields that only the topology's document has, for writing and for reading. */
import { asciiBytes } from '@torc/base/bytes';
import { ByteReader } from '@torc/base/byte-reader';
import { ByteWriter } from '@torc/base/byte-writer';
import { LIMITS } from './limits.ts';

export class DocumentWriter extends ByteWriter {
  constructor() {
    super(4096);
  }

  ascii(text: string): void {
    this.raw(asciiBytes(text));
  }

  /** Its length in one byte, then its ASCII. */
  name(text: string): void {
    this.u8(text.length);
    this.ascii(text);
  }
}

export class DocumentReader extends ByteReader {
  constructor(bytes: Uint8Array, end: number) {
    super('a topology', bytes, 0, end);
  }

  ascii(length: number): string {
    return String.fromCharCode(...this.raw(length));
  }

  name(): string {
    const length = this.u8();
    if (length > LIMITS.nameBytes) throw this.error(`a name of ${length} bytes`);
    return this.ascii(length);
  }

  /** The item that a byte names by its place in the list. */
  oneOf<T>(list: readonly T[]): T {
    const place = this.u8();
    const found = list[place];
    if (found === undefined) throw this.error(`${place} is none of ${list.length}`);
    return found;
  }
}
