/**
 * Why a node started an election:
 * - `hand-over`: the leader transferred the partition to it.
 * - `placement`: the partition's replicas changed, or it was split.
 * - `silent-leader`: a majority found the leader unresponsive.
 * - `no-leader`: the leader disconnected or stepped down, there was none yet, or an election timed out, even that of a
 *   hand-over.
 */
export const ELECTION_CAUSES = ['hand-over', 'placement', 'silent-leader', 'no-leader'] as const;
export type ElectionCause = (typeof ELECTION_CAUSES)[number];
