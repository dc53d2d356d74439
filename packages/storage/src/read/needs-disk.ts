/**
 * The exception that a read throws when it needs data from disk but is not allowed to block the event loop. It does not
 * indicate a failure, and the read has changed nothing. The caller should call `Engine.load` and then retry. The same
 * preallocated instance is thrown every time.
 */
export class NeedsDisk extends Error {
  override readonly name = 'NeedsDisk';
}

export const NEEDS_DISK_ERROR: NeedsDisk = new NeedsDisk(
  'the key is not in memory: load it from disk and retry the read',
);
