/** The size limits of a topology, and the characters allowed in its names. Both are part of the format. */
import { MAX_REPLICAS } from '@torc/base/consistency-level';

export const TOPOLOGY_LIMITS = {
  members: 4096,
  voters: 5,
  classes: 64,
  /** Maximum replication factor. During a move, a partition may temporarily have one more replica. */
  replicationFactor: 15,
  replicas: MAX_REPLICAS as number,
  /**
   * The highest database number. Numbers from 0xff00 on are reserved for internal use
   * (`docs/internals/formats/position.md`).
   */
  bucketNumber: 0xfeff,
  nameBytes: 64,
  /** Maximum number of entries in the topology's history. `changeBytes` is the maximum length of one entry's text. */
  history: 64,
  changeBytes: 255,
  /**
   * Maximum number of unfinished membership changes. `endedChanges` limits the finished ones that are kept, and
   * `changeLines` the log lines per change.
   */
  openChanges: 64,
  endedChanges: 32,
  changeLines: 12,
  addressBytes: 1024,
  labels: 255,
  labelBytes: 4096,
  weight: 65535,
  actor: 0xfffffffe,
  placementNumber: 0xffffffff,
} as const;

/** Whether the text has 1 to `maxBytes` printable ASCII characters. */
export function isPrintableText(text: string, maxBytes: number): boolean {
  return text.length <= maxBytes && /^[ -~]+$/.test(text);
}

/** Whether the text is a valid name: printable ASCII without spaces. */
export function isValidName(text: string): boolean {
  return text.length <= TOPOLOGY_LIMITS.nameBytes && /^[!-~]+$/.test(text);
}
