/** Removing files, in the worker: to free a large file's blocks takes a file system milliseconds. */
import { removeIfPossible } from '../remove-files.ts';
import { decodeJob, encodeJob, type RemoveJob } from './job-codec.ts';
import type { JobPorts } from './job-parts.ts';

export function removeJob({ disk }: JobPorts, input: Uint8Array): Uint8Array {
  removeIfPossible(disk, decodeJob<RemoveJob>(input).paths);
  return encodeJob({});
}
