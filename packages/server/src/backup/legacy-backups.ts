/**
 * Serves `torc backup create` of releases 0.2 and 0.3 on a ring that needs joint snapshots. These clients know only
 * OPEN, so the node that they are connected to takes a joint snapshot for them, and turns each OPEN into a SHARE.
 *
 * 1. A backup sends MARK once, and then every OPEN on the same connection. An OPEN without a MARK follows a reconnect,
 *    and is refused, because the earlier shares came from another snapshot.
 * 2. A backup gets at most one joint snapshot, and none if it has already asked for a single partition's.
 * 3. The snapshot is freed when the connection closes, or `MAX_KEEP_MS` after the last OPEN.
 */
import { asciiBytes, latin1Text } from '@torc/base/bytes';
import type { Clock, Timer } from '@torc/base/ports/clock';
import { argsFromValues } from '@torc/commands/args';
import type { RingAccess } from '@torc/commands/ring-access';
import { encodeErrorReply, replyFromLeaderResult } from '@torc/commands/routing/reply-from-leader-result';
import { sendRequestsToLeaders } from '@torc/commands/routing/send';
import { encodeForwardedCommand } from '@torc/commands/routing/wire-format';
import type { Session } from '@torc/commands/session';
import { memberOf, type RingMember } from '@torc/control/member';
import { BACKUP_IDLE_TIMEOUT_MS } from '@torc/ring/backup/held-snapshots';
import type { TorcNode } from '@torc/node/node';
import type { RequestOutcome } from '@torc/ring/request';
import { type JointShare, JointSnapshotError } from '@torc/ring/transactions/joint-snapshot';
import type { EngineKey } from '@torc/storage/key';
import { LEGACY_BACKUP_INTERRUPTED_ERROR, SNAPSHOT_GONE_ERROR, TRY_AGAIN_ERROR_CODE } from './open-snapshots.ts';

/** This limit is published in `docs/reference/limits.md`. */
const MAX_KEEP_MS = 3_600_000;
const KEEP_INTERVAL_MS = BACKUP_IDLE_TIMEOUT_MS / 4;
const INTERRUPTED = encodeErrorReply(LEGACY_BACKUP_INTERRUPTED_ERROR);

export class LegacyBackups {
  readonly #node: TorcNode;
  readonly #clock: Clock;
  readonly #backups = new WeakMap<Session, 'begun' | 'one-by-one' | JointBackup>();

  constructor(node: TorcNode, clock: Clock) {
    this.#node = node;
    this.#clock = clock;
  }

  begin(session: Session): void {
    this.end(session);
    this.#backups.set(session, 'begun');
  }

  /** Returns the encoded reply to OPEN, or `undefined` if the partition's leader should answer it. */
  open(session: Session, host: RingAccess, place: EngineKey): Promise<Uint8Array> | undefined {
    const member = memberOf(this.#node);
    const needsJointSnapshot = member?.leaders.partitions.allowsTransactions === true;
    let backup = this.#backups.get(session);
    if (backup === undefined) return needsJointSnapshot ? Promise.resolve(INTERRUPTED) : undefined;
    if (backup === 'begun') {
      backup = needsJointSnapshot ? new JointBackup({ clock: this.#clock, member, host, session }) : 'one-by-one';
      this.#backups.set(session, backup);
    }
    return backup === 'one-by-one' ? undefined : backup.open(place);
  }

  end(session: Session): void {
    const backup = this.#backups.get(session);
    if (backup instanceof JointBackup) backup.close();
    this.#backups.delete(session);
  }
}

interface JointBackupDeps {
  readonly clock: Clock;
  readonly member: RingMember;
  readonly host: RingAccess;
  readonly session: Session;
}

class JointBackup {
  readonly #deps: JointBackupDeps;
  /** The attempt to take the snapshot, unless it has failed. */
  #attempt: Promise<void> | undefined;
  #shares: readonly JointShare[] = [];
  #keepsUntilMs = 0;
  #timer: Timer | undefined;

  constructor(deps: JointBackupDeps) {
    this.#deps = deps;
  }

  async open({ bucket, position }: EngineKey): Promise<Uint8Array> {
    this.#keepsUntilMs = this.#deps.clock.monotonicMs() + MAX_KEEP_MS;
    try {
      await (this.#attempt ??= this.#takeSnapshot());
    } catch (error) {
      if (!(error instanceof JointSnapshotError)) throw error;
      this.#attempt = undefined;
      return encodeErrorReply(`${TRY_AGAIN_ERROR_CODE} ${error.message}`);
    }
    const share = this.#shares.find(
      ({ databases, first, last }) => databases.includes(bucket) && first <= position && position <= last,
    );
    const reply = share === undefined ? INTERRUPTED : await this.#send('SHARE', share);
    // The client would retry this share in vain: it cannot start again with another snapshot.
    return latin1Text(reply, 0, reply.length).includes(SNAPSHOT_GONE_ERROR) ? INTERRUPTED : reply;
  }

  close(): void {
    this.#keepsUntilMs = 0;
    this.#timer?.cancel();
    this.#sendToHolders('CLOSE');
    this.#shares = [];
  }

  async #takeSnapshot(): Promise<void> {
    this.#shares = (await this.#deps.member.transactions.takeJointSnapshot()).shares;
    this.#keepAlive();
  }

  #keepAlive(): void {
    const { clock } = this.#deps;
    if (clock.monotonicMs() >= this.#keepsUntilMs) return this.close();
    this.#sendToHolders('KEEP');
    this.#timer = clock.setTimer(KEEP_INTERVAL_MS, () => this.#keepAlive());
  }

  /** A failure needs no handling: that node's part expires, and a later OPEN reports it. */
  #sendToHolders(subcommand: 'KEEP' | 'CLOSE'): void {
    const onePerNode = new Map(this.#shares.map((share) => [share.snapshot, share]));
    for (const share of onePerNode.values()) void this.#send(subcommand, share);
  }

  /** Asks the share's current leader, which holds its snapshot unless the leadership has moved. */
  #send(subcommand: string, { databases: [db = 0], first, snapshot }: JointShare): Promise<Uint8Array> {
    const { clock, host, session } = this.#deps;
    const rangeId = host.leaders.rangeIdAt(db, first);
    if (rangeId === undefined) return Promise.resolve(INTERRUPTED);
    const words = ['TORC.BACKUP', subcommand, String(db), String(first), snapshot];
    const body = encodeForwardedCommand(argsFromValues(words.map(asciiBytes)), 0, 2);
    const deadlineMs = clock.monotonicMs() + host.ring.options.deadlineMs;
    // CLOSE is sent after the client has left, and must not be withdrawn for that reason.
    const settings = { session, caller: { departure: undefined }, writes: false, level: 'quorum', deadlineMs } as const;
    return new Promise((resolve) =>
      sendRequestsToLeaders(host.leaders, settings, [{ rangeId, body }], ([outcome]) =>
        resolve(Uint8Array.from(replyFromLeaderResult(outcome as RequestOutcome))),
      ),
    );
  }
}
