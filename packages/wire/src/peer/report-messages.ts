/**
 * The messages with which a member collects the state of the others for the live page. They are sent only to nodes that
 * advertise the protocol feature `reports`.
 */
import type { Reply, Request } from './envelope.ts';

export interface DashboardReportRequest extends Request {
  readonly kind: 'ask-report';
  /** Whether to add the details that only an open page needs, such as the status and the hot keys. */
  readonly isDetailed: boolean;
}

/** Runs a part of CLIENT LIST, KILL or UNBLOCK. It is sent only to a member with protocol 6 or later. */
export interface ClientQueryRequest extends Request {
  readonly kind: 'query-clients';
  /** JSON, as defined in `packages/commands/src/admin/clients/client-query.ts`. The reply is a `report`. */
  readonly document: Uint8Array;
}

export interface DashboardReportReply extends Reply {
  readonly kind: 'report';
  /** JSON, as defined in `packages/server/src/health/member-report.ts`. */
  readonly document: Uint8Array;
}
