/** Collects from all members what they store in each database, and answers their requests for the same. */
import type { Disk } from '@torc/base/ports/disk';
import { STATE_STORE_ID } from '@torc/storage/state-variable-ids';
import type { DatabaseStatsReply } from '@torc/wire/peer/database-messages';
import { freeDiskBytesOf } from '@torc/node/free-bytes';
import { type ReplyBody, refusalReply } from '@torc/ring/peers/peer-request';
import type { ReplicationHost } from '@torc/ring/replication/replication-host';
import type { PickNodeDependencies } from '@torc/ring/shared-parts';
import { storedDatabaseSizes } from './stored-databases.ts';

const TIMEOUT_MS = 1000;

export interface DatabaseSurveyDeps extends PickNodeDependencies<'clock' | 'engine' | 'peers' | 'ring'> {
  readonly disk: Pick<Disk, 'freeBytes'>;
  readonly leaders: Pick<ReplicationHost, 'hasStagedCopy' | 'hintCount' | 'partitions' | 'trusted'>;
}

export type MemberDatabaseStatsReport = Pick<
  DatabaseStatsReply,
  'epoch' | 'hasStagedCopy' | 'hints' | 'stored' | 'storeId'
>;

export type MissingMemberReportReason = 'unreachable' | 'not-ready';

export class DatabaseSurvey {
  readonly #deps: DatabaseSurveyDeps;

  constructor(deps: DatabaseSurveyDeps) {
    this.#deps = deps;
    deps.peers.handlers.onRequest('ask-databases', () => this.#answer());
  }

  /** The free space on this node's disk, or `undefined` if it is unknown. */
  get freeBytes(): number | undefined {
    return freeDiskBytesOf(this.#deps.disk);
  }

  /** Asks every member, including this one. The result is keyed by numeric node id. */
  async collect(): Promise<ReadonlyMap<number, MemberDatabaseStatsReport | MissingMemberReportReason>> {
    const { members } = this.#deps.ring.topology;
    return new Map(await Promise.all(members.map(async ({ actor }) => [actor, await this.#ask(actor)] as const)));
  }

  async #ask(actor: number): Promise<MemberDatabaseStatsReport | MissingMemberReportReason> {
    const { clock, peers, ring } = this.#deps;
    const isPeer = actor !== ring.actor;
    if (isPeer && (!peers.isConnected(actor) || peers.isDown(actor))) return 'unreachable';
    const deadlineMs = clock.monotonicMs() + TIMEOUT_MS;
    const answer = isPeer ? await peers.ask(actor, { kind: 'ask-databases' }, deadlineMs) : this.#answer();
    if (typeof answer === 'string') return 'unreachable';
    return answer.kind === 'databases' ? answer : 'not-ready';
  }

  #answer(): ReplyBody {
    const { engine, leaders } = this.#deps;
    if (leaders.trusted === undefined)
      return refusalReply('rebuilding', 'this node has not verified its data with its peers yet');
    const { epoch, databases } = leaders.partitions;
    const stored = storedDatabaseSizes(engine, databases);
    const { hintCount: hints, hasStagedCopy } = leaders;
    return { kind: 'databases', epoch, hints, hasStagedCopy, storeId: engine.state(STATE_STORE_ID), stored };
  }
}
