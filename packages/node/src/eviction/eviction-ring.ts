/** The evictor's interface to the other members of a ring. `eviction-peers.ts` implements it. */
import type { SizesMessage } from '@torc/wire/peer/eviction-messages';

export type SizeReport = Omit<SizesMessage, 'kind' | 'stamp'>;

export interface EvictionRing {
  /** False during the first exchange of settings with a peer. The peer's settings may be newer, so eviction waits. */
  readonly hasSettings: boolean;
  isUp(actor: number): boolean;
  /** See `ClockLags.lagMsOf`. */
  clockLagMsOf(actor: number): number | undefined;
  /** Starts deleting the replicas that have moved away from this node, if that has been postponed. */
  expediteDrops(): void;
  /** Sends a report to all members. It may be lost. */
  send(report: SizeReport): void;
  /** See `SharedDocumentExchange.readMajority`. */
  readSettings(): Promise<boolean>;
  /** See `SharedDocumentExchange.writeMajority`. */
  writeSettings(): Promise<boolean>;
}
