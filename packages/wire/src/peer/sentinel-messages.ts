/** The messages by which members elect the master for Sentinel clients (`docs/internals/sentinel.md`). */
import type { Reply, Request } from './envelope.ts';

export const MEMBER_FITNESSES = ['unavailable', 'maintenance', 'forwarding', 'in-service'] as const;

interface MasterReportFields {
  /** The sender's random boot id: u32. */
  readonly bootId: number;
  /** Orders the reports of one boot: u53. */
  readonly sequence: number;
  /** The epoch and the actor of the latest master that the sender knows, or zeros: u53 each. */
  readonly epoch: number;
  readonly master: number;
  readonly fitness: (typeof MEMBER_FITNESSES)[number];
  /** The actor that should replace that master, or 0: u53. */
  readonly vote: number;
}

export interface MasterReportRequest extends Request, MasterReportFields {
  readonly kind: 'report-master';
}

/** Confirms a report, and carries that of its receiver. */
export interface MasterReportReply extends Reply, MasterReportFields {
  readonly kind: 'master-reported';
}

export type MasterReportMessage = MasterReportRequest | MasterReportReply;

/** Says that the ring has Sentinel clients. */
interface SentinelClientsRequest extends Request {
  readonly kind: 'note-sentinel-clients';
  /** Whether a Sentinel client has asked for the replicas, and may verify their roles. */
  readonly knowReplicas: boolean;
}

interface SentinelClientsReply extends Reply {
  readonly kind: 'sentinel-clients-noted';
}

export type SentinelMessage = MasterReportMessage | SentinelClientsRequest | SentinelClientsReply;
