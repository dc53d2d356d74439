/**
 * The fixture of the disk conformance suite, and read and write helpers. Like every caller of the `Disk` port, the
 * helpers continue after a short write and treat a short read as the end of the file.
 */
import { DiskError, type DiskErrorCode } from '@torc/base/errors';
import type { Disk, DiskFile } from '@torc/base/ports/disk';
import { type ConformanceCase, type Closable, expect, expectEqual, expectThrows, defineCase } from './suite.ts';

export interface DiskFixture extends Closable {
  /** A new, empty disk. */
  readonly disk: Disk;
  /** Waits for an asynchronous disk call (one whose name ends in `Later`) to complete. */
  settle<T>(work: Promise<T>): Promise<T>;
}

export const defineDiskTestCase: (
  name: string,
  body: (fixture: DiskFixture) => Promise<void>,
) => ConformanceCase<DiskFixture> = defineCase<DiskFixture>;

export function writeAll(file: DiskFile, bytes: Uint8Array, position: number): void {
  let done = 0;
  while (done < bytes.length) {
    const written = file.writeNow(bytes, done, bytes.length - done, position + done);
    checkWritten(written, bytes.length - done);
    done += written;
  }
}

export async function writeAllAsync(
  fixture: DiskFixture,
  file: DiskFile,
  bytes: Uint8Array,
  at: number,
): Promise<void> {
  let done = 0;
  while (done < bytes.length) {
    const written = await fixture.settle(file.writeLater(bytes, done, bytes.length - done, at + done));
    checkWritten(written, bytes.length - done);
    done += written;
  }
}

/** Reads the whole file. */
export function readAll(file: DiskFile): Uint8Array {
  const bytes = new Uint8Array(file.sizeBytes());
  const read = file.readNow(bytes, 0, bytes.length, 0);
  expect(read === bytes.length, `read ${read} of a file of ${bytes.length}`);
  return bytes;
}

/** Asserts that the call throws a `DiskError` with this code and path. */
export function expectDiskErrorWithPath(code: DiskErrorCode, path: string, call: () => unknown): void {
  const error = expectDiskError(code, call);
  expectEqual(error.path, path, 'path of the error');
}

/** Asserts that the call throws a `DiskError` with this code. */
export function expectDiskError(code: DiskErrorCode, call: () => unknown): DiskError {
  const error = expectThrows(DiskError, call, call.toString());
  expectEqual(error.code, code, `code of the error of ${call.toString()}`);
  return error;
}

function checkWritten(written: number, asked: number): void {
  expect(Number.isInteger(written) && written >= 1 && written <= asked, `wrote ${written} of ${asked}`);
}
