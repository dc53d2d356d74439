/**
 * The part of CLIENT LIST, KILL or UNBLOCK that one node runs. Members exchange queries and results as JSON with one
 * byte per character, so fields may be added to them, but not changed.
 */
import { latin1Bytes, latin1Text } from '@torc/base/bytes';
import type { Session } from '../../session.ts';
import type { AdminCommandServices } from '../admin-server.ts';
import { ringClientId } from './client-ids.ts';
import { type ClientInfo, clientListLine, clientTypeOf } from './client-info.ts';

/** Leaves room below the limit of a peer's document. Published in `docs/reference/limits.md`. */
const MAX_RESULT_BYTES: number = 7 * 1024 * 1024;

const UNBLOCKED = 'UNBLOCKED client unblocked via CLIENT UNBLOCK';

export type ClientFilter =
  | { readonly by: 'id'; readonly ids: readonly number[] }
  | { readonly by: 'type' | 'addr' | 'laddr' | 'user'; readonly value: string };

export interface ClientQuery {
  readonly action: 'list' | 'kill' | 'unblock' | 'unblock-with-error';
  /** A client must match all of them. */
  readonly filters: readonly ClientFilter[];
  /** Whether the connection that has sent the command is exempt. */
  readonly skipsCaller?: boolean;
}

export interface ClientQueryResult {
  /** The number of clients that were listed, closed or unblocked. */
  readonly count: number;
  readonly lines: string;
}

/** A member's reply. A string completes the sentence "node n1 …". */
export type MemberClientResult = ClientQueryResult | string;

/** Runs a query on this node's clients. In the ring's view, each line has a ring id and the name of the node. */
export function runClientQuery(
  server: AdminCommandServices,
  { action, filters, skipsCaller }: ClientQuery,
  { caller, isRingView }: { readonly caller?: Session; readonly isRingView: boolean },
): ClientQueryResult {
  const tests = filters.map((filter) => testOf(server, filter));
  const chosen = candidatesOf(server, filters).filter(
    (client) => tests.every((matches) => matches(client)) && !(skipsCaller === true && client.session === caller),
  );
  if (action === 'list') {
    const ring = isRingView ? server.ringHost?.ring : undefined;
    const lineOf = (client: ClientInfo): string =>
      ring === undefined
        ? `${clientListLine(client)}\n`
        : `${clientListLine(client, ringClientId(ring.actor, client.session.id))} node=${ring.nameOf(ring.actor)}\n`;
    return { count: chosen.length, lines: chosen.map(lineOf).join('') };
  }
  if (action === 'kill') {
    for (const { session } of chosen) {
      // The caller receives its reply first.
      if (session === caller) session.closing = true;
      else server.kill(session.id);
    }
    return { count: chosen.length, lines: '' };
  }
  const blocked = chosen.map(({ session }) => session.blocked).filter((one) => one?.hasWaited === true);
  for (const one of blocked) one?.end(action === 'unblock' ? undefined : UNBLOCKED);
  return { count: blocked.length, lines: '' };
}

/** Answers the query of another member, which has checked the permissions of its client. */
export function answerClientQuery(server: AdminCommandServices, document: Uint8Array): Uint8Array {
  if (server.table.findByName('client') === undefined) return encodeClientDocument('has disabled CLIENT');
  const query = JSON.parse(latin1Text(document)) as ClientQuery;
  const result = encodeClientDocument(runClientQuery(server, query, { isRingView: true }));
  return result.length <= MAX_RESULT_BYTES ? result : encodeClientDocument('has too many clients to list');
}

export function encodeClientDocument(value: ClientQuery | MemberClientResult): Uint8Array {
  return latin1Bytes(JSON.stringify(value));
}

/** A single id, as in CLIENT UNBLOCK, usually needs no pass over all connections. */
function candidatesOf(server: AdminCommandServices, [first]: readonly ClientFilter[]): readonly ClientInfo[] {
  const only = first?.by === 'id' && first.ids.length === 1 ? server.client(first.ids[0] as number) : undefined;
  return only === undefined ? server.clients() : [only];
}

function testOf(
  { access: { users }, ringHost }: AdminCommandServices,
  filter: ClientFilter,
): (client: ClientInfo) => boolean {
  switch (filter.by) {
    case 'id': {
      const [ids, actor] = [new Set(filter.ids), ringHost?.ring.actor];
      return ({ session: { id } }) => ids.has(id) || (actor !== undefined && ids.has(ringClientId(actor, id)));
    }
    case 'type':
      return ({ session }) => clientTypeOf(session) === filter.value;
    case 'addr':
      return ({ address }) => address === filter.value;
    case 'laddr':
      return ({ localAddress }) => localAddress === filter.value;
    case 'user': {
      const account = users.find(filter.value);
      return ({ session }) => (session.account ?? users.default) === account;
    }
  }
}
