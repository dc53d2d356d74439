/** The file `cluster/vote` of a data directory: this member's word about the next topology (`docs/formats/vote.md`). */
import { CodecError, DamageError } from '@torc/base/errors';
import { decodeVote } from '@torc/cluster/agreement/codec';
import type { Vote } from '@torc/cluster/agreement/messages';
import { NO_VOTE } from '@torc/cluster/agreement/voter';

export const VOTE_FILE = 'cluster/vote';

/** The vote in the file's bytes; a member without the file has never voted. A malformed file is a `DamageError`. */
export function storedVote(bytes: Uint8Array | undefined): Vote {
  if (bytes === undefined) return NO_VOTE;
  try {
    return decodeVote(bytes);
  } catch (error) {
    if (!(error instanceof CodecError)) throw error;
    throw new DamageError(VOTE_FILE, 0, error.message);
  }
}
