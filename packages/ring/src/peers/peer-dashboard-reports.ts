/**
 * Exchanges the members' reports for the live page, and queries about their clients. The server defines their content.
 */
import { FEATURE_DASHBOARD_REPORTS } from '@torc/base/ports/transport';
import type { Clock } from '@torc/base/ports/clock';
import { refusalReply, type ReplyBody, type RequestBody } from './peer-request.ts';
import type { Peers } from './peers.ts';

const TIMEOUT_MS = 2000;

/** With `unsupported`, the member is an embedded node. */
export type MissingDashboardReportReason = 'unreachable' | 'timed-out' | 'starting' | 'unsupported';

export class PeerDashboardReports {
  /** Supplies this node's report. Until it is set, peers' requests are declined. */
  source: ((isDetailed: boolean) => Uint8Array) | undefined;
  /** Answers a query about this node's clients. */
  clientSource: ((query: Uint8Array) => Uint8Array) | undefined;
  readonly #clock: Clock;
  readonly #peers: Peers;

  constructor({ clock, peers }: { readonly clock: Clock; readonly peers: Peers }) {
    this.#clock = clock;
    this.#peers = peers;
    peers.handlers.onRequest('ask-report', (_, { isDetailed }) => replyWith(this.source?.(isDetailed)));
    peers.handlers.onRequest('query-clients', (_, { document }) => replyWith(this.clientSource?.(document)));
  }

  /** Fetches the report of another member. */
  ask(actor: number, isDetailed: boolean): Promise<Uint8Array | MissingDashboardReportReason> {
    return this.#request(actor, { kind: 'ask-report', isDetailed });
  }

  /** With `starting`, the member has no client port yet. */
  queryClients(actor: number, document: Uint8Array): Promise<Uint8Array | MissingDashboardReportReason> {
    return this.#request(actor, { kind: 'query-clients', document });
  }

  #request(actor: number, request: RequestBody): Promise<Uint8Array | MissingDashboardReportReason> {
    const peers = this.#peers;
    return new Promise((resolve) => {
      if (!peers.isConnected(actor) || peers.isDown(actor)) return resolve('unreachable');
      if (request.kind === 'ask-report' && !peers.hasFeature(actor, FEATURE_DASHBOARD_REPORTS))
        return resolve('unsupported');
      peers.request(actor, request, this.#clock.monotonicMs() + TIMEOUT_MS, (answer) => {
        if (typeof answer === 'string') resolve(answer === 'timed-out' ? answer : 'unreachable');
        // Copy the document, because the connection reuses its receive buffer.
        else resolve(answer.kind === 'report' ? new Uint8Array(answer.document) : 'starting');
      });
    });
  }
}

function replyWith(document: Uint8Array | undefined): ReplyBody {
  return document === undefined
    ? refusalReply('stopped', 'this node does not serve clients yet')
    : { kind: 'report', document };
}
