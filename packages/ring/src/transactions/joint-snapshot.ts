/**
 * Takes a *joint snapshot*: snapshots of all partitions that have each command across slots whole or not at all. Any
 * member can run these rounds. Each begins when all leaders have answered the previous one.
 *
 * 1. Every partition confirms that it has a leader, so that an outage does not pause the others in vain.
 * 2. Every leader pauses, and answers when it has no intent (`backup-pauses.ts`).
 * 3. Every leader whose pause has lasted in one term takes a snapshot, resumes, and confirms its leadership.
 *
 * All partitions are thus paused and without intents between rounds 2 and 3. A transaction that has committed by then
 * is applied everywhere. Any other needs a new lock in each of its slots, and gets it only after that slot's snapshot.
 */
import type { Clock } from '@torc/base/ports/clock';
import type { TransactionRequest, TransactionResponse } from '@torc/cluster/transactions/messages';
import type { Partitions } from '../replication/partitions.ts';
import { DEADLINE_MS } from './limits.ts';
import type { SlotMessenger } from './slot-messenger.ts';
import { MAX_PAUSE_MS } from './backup-pauses.ts';
import { type BackupShare, backupShareName, backupShareOf } from '../backup/backup-share.ts';

export interface JointShare extends BackupShare {
  /** The member that holds the share's snapshot. */
  readonly node: number;
  /** The id of the snapshot in that member's `HeldSnapshots`. */
  readonly snapshot: string;
}

export interface JointSnapshot {
  /** They cover every database exactly once. */
  readonly shares: readonly JointShare[];
  /** An upper bound on the time for which commands across slots waited. */
  readonly pauseMs: number;
}

export interface JointSnapshotDeps {
  readonly clock: Clock;
  readonly messenger: SlotMessenger;
  readonly partitions: Partitions;
}

type ResponseOf<Type> = Extract<TransactionResponse, { type: Type }>;

/** An attempt has failed, and another may succeed. */
export class JointSnapshotError extends Error {}

/** Makes one attempt. `id` must never be used again. Rejects with a `JointSnapshotError`. */
export async function takeJointSnapshot(deps: JointSnapshotDeps, id: string): Promise<JointSnapshot> {
  const { clock, messenger, partitions } = deps;
  const shares = [...partitions.all()]
    .map(({ partition }) => backupShareOf(partitions, partition))
    .filter(({ databases }) => databases.length > 0);
  const send = ({ databases, first }: BackupShare, request: TransactionRequest, timeoutMs: number) =>
    messenger.send(partitions.slotAt(databases[0] as number, first), request, clock.monotonicMs() + timeoutMs);
  const round = <Type extends TransactionResponse['type']>(
    expected: Type,
    timeoutMs: number,
    requestFor: (share: BackupShare, index: number) => TransactionRequest,
  ): Promise<ResponseOf<Type>[]> =>
    Promise.all(
      shares.map(async (share, index) => {
        const response = await send(share, requestFor(share, index), timeoutMs);
        if (response.type !== expected) throw failureOf(share, response);
        return response as ResponseOf<Type>;
      }),
    );

  await round('ok', DEADLINE_MS.short, () => ({ type: 'replicate' }));
  const beganMs = clock.monotonicMs();
  try {
    const pauses = await round('paused', MAX_PAUSE_MS, (share) => ({
      type: 'pause',
      id,
      share: backupShareName(share),
    }));
    const snapshots = await round('snapshot', DEADLINE_MS.short, (_, index) => ({
      type: 'snapshot',
      id,
      token: (pauses[index] as ResponseOf<'paused'>).token,
    }));
    return {
      shares: snapshots.map((held, index) => ({
        ...(shares[index] as BackupShare),
        node: held.node,
        snapshot: held.id,
      })),
      pauseMs: Math.ceil(clock.monotonicMs() - beganMs),
    };
  } catch (error) {
    for (const share of shares) void send(share, { type: 'cancel-backup', id }, MAX_PAUSE_MS);
    throw error;
  }
}

function failureOf({ databases, first }: BackupShare, response: TransactionResponse): JointSnapshotError {
  const cause =
    response.type === 'refused'
      ? response.text.replace('; nothing was written', '')
      : 'its leader or its layout changed, or the other partitions took too long to pause';
  return new JointSnapshotError(`cannot take a snapshot of database ${databases[0]} at position ${first}: ${cause}`);
}
