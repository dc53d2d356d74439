/**
 * The file `functions` in the data directory, which holds the function libraries
 * (`docs/internals/formats/functions.md`).
 */
import { asciiBytes, equalBytes } from '@torc/base/bytes';
import { crc32c } from '@torc/base/crc32c';
import { CodecError, DamageError } from '@torc/base/errors';
import type { Clock } from '@torc/base/ports/clock';
import type { Disk } from '@torc/base/ports/disk';
import { Libraries } from '@torc/commands/scripting/libraries';
import { decodeLibraries, type SortedFunctionLibraries } from '@torc/commands/scripting/libraries-document';
import { readSmallFile, replaceSmallFile } from '@torc/node/membership/small-file';

export const FUNCTIONS_FILE = 'functions';

/** Maximum size of the file. The limit on libraries keeps a valid file far below it. */
const MAX_BYTES = 32 * 1024 * 1024;

const SUM_BYTES = 'sum 00000000\n'.length;

/** Loads the libraries of a data directory. Throws a `DamageError` or a `DiskError`. */
export function loadFunctionLibraries({ clock, disk }: { readonly clock: Clock; readonly disk: Disk }): Libraries {
  return new Libraries({
    wallMs: () => clock.wallMs(),
    stored: readFunctionsFile(disk),
    write: (bytes) => replaceSmallFile(disk, FUNCTIONS_FILE, Buffer.concat([bytes, sumLine(bytes)])),
  });
}

/** Returns `undefined` if the file does not exist. Throws a `DamageError` if it is invalid. */
export function readFunctionsFile(disk: Disk): SortedFunctionLibraries | undefined {
  const file = readSmallFile(disk, FUNCTIONS_FILE, MAX_BYTES);
  if (file === undefined) return undefined;
  const body = file.subarray(0, -SUM_BYTES);
  try {
    if (equalBytes(file, body.length, file.length, sumLine(body), 0, SUM_BYTES)) return decodeLibraries(body);
  } catch (error) {
    if (!(error instanceof CodecError)) throw error;
  }
  throw new DamageError(FUNCTIONS_FILE, 0, 'the list of function libraries is invalid');
}

function sumLine(body: Uint8Array): Uint8Array {
  return asciiBytes(`sum ${crc32c(body, 0, body.length).toString(16).padStart(8, '0')}\n`);
}
