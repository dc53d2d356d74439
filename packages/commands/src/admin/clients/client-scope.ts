/**
 * Runs CLIENT LIST, KILL and UNBLOCK on the nodes of their scope (`docs/using/cluster-clients.md`).
 *
 * 1. With the scope `ring`, the reply covers every member, or is an error. `reachable` omits only members that are
 *    down.
 * 2. All members are checked first, so a command that gets UNAVAILABLE has closed no connection.
 * 3. A ring id reaches its node in any scope. Any other id means a connection of the node that got the command.
 */
import { latin1Text } from '@torc/base/bytes';
import type { MissingDashboardReportReason } from '@torc/ring/peers/peer-dashboard-reports';
import type { RingApi } from '@torc/control/ring-api';
import type { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import type { AdminCall, AdminSubcommand } from '../admin-server.ts';
import { actorOfClientId } from './client-ids.ts';
import { CLIENT_SCOPES, type ClientScope } from './client-info.ts';
import {
  type ClientFilter,
  type ClientQuery,
  type ClientQueryResult,
  encodeClientDocument,
  type MemberClientResult,
  runClientQuery,
} from './client-query.ts';
import { isMonitoringTool } from './known-tools.ts';

/** The limit of the other members' lines together. Published in `docs/reference/limits.md`. */
const MAX_LIST_BYTES: number = 32 * 1024 * 1024;

/** The number of members that are asked at a time, which bounds the replies in transit. */
const MEMBERS_AT_ONCE = 8;

const PROBLEMS: Readonly<Record<MissingDashboardReportReason, string>> = {
  unreachable: 'is unreachable',
  'timed-out': 'did not answer in time',
  starting: 'did not accept the request',
  unsupported: 'runs a release before 0.6, or is embedded',
};

export interface ClientRequest extends ClientQuery {
  /** The argument of SCOPE. */
  readonly scope?: ClientScope | undefined;
  reply(into: ReplyBuffer, result: ClientQueryResult): void;
}

/** Builds the handlers of a subcommand. `parse` returns an error reply if the arguments are invalid. */
export function scopedClientHandlers(
  parse: (call: AdminCall) => ClientRequest | string,
): Pick<AdminSubcommand, 'begin' | 'mayQueue' | 'run'> {
  return {
    mayQueue(call) {
      const request = parse(call);
      return typeof request === 'string' || otherMembersFor(call, request).length === 0;
    },
    begin(call) {
      const [request, ring] = [parse(call), call.ringHost?.ring];
      if (typeof request === 'string' || ring === undefined) return undefined;
      const actors = otherMembersFor(call, request);
      return actors.length === 0 ? undefined : askMembers(ring, actors, request, scopeOf(call, request));
    },
    run(call): void {
      const { reply, server, session } = call;
      const request = parse(call);
      const others = (call.result as ClientQueryResult | string | undefined) ?? { count: 0, lines: '' };
      if (typeof request === 'string') return reply.error(request);
      if (typeof others === 'string') return reply.error(others);
      const isRingView = scopeOf(call, request) !== 'node' || call.result !== undefined;
      const own = runClientQuery(server, request, { caller: session, isRingView });
      request.reply(reply, { count: own.count + others.count, lines: own.lines + others.lines });
    },
  };
}

export function parseClientScope(call: AdminCall, arg: number): ClientScope | undefined {
  return CLIENT_SCOPES.find((word) => call.isWord(arg, word));
}

/** Monitoring tools ask every node, and would count each client several times. */
function scopeOf({ server, session }: AdminCall, { scope }: ClientRequest): ClientScope {
  return scope ?? (isMonitoringTool(session) ? 'node' : server.clientScope);
}

function otherMembersFor(call: AdminCall, request: ClientRequest): number[] {
  const ring = call.ringHost?.ring;
  if (ring === undefined) return [];
  const others = ring.members.map(({ actor }) => actor).filter((actor) => actor !== ring.actor);
  const ids = request.filters.find((filter) => filter.by === 'id')?.ids;
  if (ids === undefined) return scopeOf(call, request) === 'node' ? [] : others;
  const named = new Set(ids.map(actorOfClientId));
  return others.filter((actor) => named.has(actor));
}

/** Resolves to the sum of the members' results, or to an error reply. */
async function askMembers(
  ring: RingApi,
  actors: readonly number[],
  request: ClientRequest,
  scope: ClientScope,
): Promise<ClientQueryResult | string> {
  const obstacles = await Promise.all(actors.map((actor) => ring.reports.obstacleToClientQuery(actor)));
  const asked: number[] = [];
  for (const [at, actor] of actors.entries()) {
    const obstacle = obstacles[at];
    if (obstacle === undefined) asked.push(actor);
    else if (obstacle !== 'unreachable' || scope !== 'reachable') {
      const remedy = obstacle === 'unreachable' ? 'SCOPE REACHABLE' : 'SCOPE NODE on each node';
      return `UNAVAILABLE node ${ring.nameOf(actor)} ${PROBLEMS[obstacle]}: retry, or use ${remedy}`;
    }
  }
  const total = { count: 0, lines: '' };
  for (let first = 0; first < asked.length; first += MEMBERS_AT_ONCE) {
    const batch = asked.slice(first, first + MEMBERS_AT_ONCE);
    const results = await Promise.all(batch.map((actor) => askMember(ring, actor, request)));
    for (const [at, result] of results.entries()) {
      if (typeof result === 'string') {
        const problem = `node ${ring.nameOf(batch[at] as number)} ${result}`;
        return request.action === 'list'
          ? `UNAVAILABLE ${problem}`
          : `UNKNOWN ${problem}, so the command may have reached only some clients`;
      }
      total.count += result.count;
      total.lines += result.lines;
    }
    if (total.lines.length > MAX_LIST_BYTES)
      return 'ERR the ring has too many clients to list: use SCOPE NODE on each node';
  }
  return total;
}

async function askMember(
  { reports }: RingApi,
  actor: number,
  { action, filters }: ClientQuery,
): Promise<MemberClientResult> {
  const narrow = (filter: ClientFilter): ClientFilter =>
    filter.by === 'id' ? { by: 'id', ids: filter.ids.filter((id) => actorOfClientId(id) === actor) } : filter;
  const reply = await reports.queryClients(actor, encodeClientDocument({ action, filters: filters.map(narrow) }));
  return typeof reply === 'string' ? PROBLEMS[reply] : (JSON.parse(latin1Text(reply)) as MemberClientResult);
}
