/**
 * Runs CLIENT LIST, KILL and UNBLOCK on the nodes of their scope (`docs/using/cluster-clients.md`).
 *
 * 1. With the default scope, `auto`, a list omits the members that do not answer. A KILL closes the connections that it
 *    can reach, so that a user can be revoked during an outage, and replies with an error if it has missed a member.
 * 2. With `ring`, all members are checked first, so a command that gets UNAVAILABLE has closed no connection.
 *    `reachable` omits only members that are down.
 * 3. A ring id reaches its node in any scope. Any other id means a connection of the node that got the command.
 * 4. Clients of different nodes can have the same address. A KILL by address closes nothing if it matches on several.
 */
import { latin1Text } from '@torc/base/bytes';
import type { MissingDashboardReportReason } from '@torc/ring/peers/peer-dashboard-reports';
import type { RingApi } from '@torc/control/ring-api';
import type { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import type { AdminCall, AdminCommandServices, AdminSubcommand } from '../admin-server.ts';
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
  unsupported: 'is embedded',
};

export interface ClientRequest extends ClientQuery {
  /** The argument of SCOPE. */
  readonly scope?: ClientScope | undefined;
  reply(into: ReplyBuffer, result: ClientQueryResult): void;
}

/** The other members that a command covers. */
interface FanOut {
  readonly ring: RingApi;
  readonly actors: readonly number[];
  readonly scope: ClientScope;
}

/** The sum of the other members' results. */
interface OthersResult extends ClientQueryResult {
  /** The members that have a matching client. */
  readonly matching: readonly number[];
  /** Names a member whose clients the command should have changed but may not have, and says why. */
  readonly missed?: string | undefined;
}

const NO_OTHERS: OthersResult = { count: 0, lines: '', matching: [] };

/** Builds the handlers of a subcommand. `parse` returns an error reply if the arguments are invalid. */
export function scopedClientHandlers(
  parse: (call: AdminCall) => ClientRequest | string,
): Pick<AdminSubcommand, 'begin' | 'mayQueue' | 'run'> {
  return {
    mayQueue(call) {
      const request = parse(call);
      if (typeof request === 'string' || otherMembersFor(call, request).length === 0) return true;
      // A transaction cannot wait for other members, and such a list may omit them.
      return request.action === 'list' && scopeOf(call, request) === 'auto';
    },
    begin(call) {
      const [request, ring] = [parse(call), call.ringHost?.ring];
      if (typeof request === 'string' || ring === undefined) return undefined;
      const actors = otherMembersFor(call, request);
      if (actors.length === 0) return undefined;
      const isByAddress = request.action === 'kill' && request.filters.some(({ by }) => by === 'addr');
      const fanOut = { ring, actors, scope: scopeOf(call, request) };
      return isByAddress ? killByAddress(call.server, fanOut, request) : askMembers(fanOut, request);
    },
    run(call): void {
      const { reply, server, session } = call;
      const request = parse(call);
      const others = (call.result as OthersResult | string | undefined) ?? NO_OTHERS;
      if (typeof request === 'string') return reply.error(request);
      if (typeof others === 'string') return reply.error(others);
      const isRingView = scopeOf(call, request) !== 'node' || call.result !== undefined;
      const own = runClientQuery(server, request, { caller: session, isRingView });
      if (others.missed === undefined)
        request.reply(reply, { count: own.count + others.count, lines: own.lines + others.lines });
      else
        reply.error(
          `UNKNOWN ${others.missed}, so the command has reached only the other nodes: repeat it when that node is back`,
        );
    },
  };
}

export function parseClientScope(call: AdminCall, arg: number): ClientScope | undefined {
  return CLIENT_SCOPES.find((word) => call.isWord(arg, word));
}

/** Monitoring tools ask every node, and would count each client several times. */
function scopeOf({ server, session }: AdminCall, { action, scope }: ClientRequest): ClientScope {
  return scope ?? (action === 'list' && isMonitoringTool(session) ? 'node' : server.clientScope);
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

async function killByAddress(
  server: AdminCommandServices,
  fanOut: FanOut,
  request: ClientRequest,
): Promise<OthersResult | string> {
  const search: ClientQuery = { action: 'list', filters: request.filters };
  const found = await askMembers(fanOut, search);
  if (typeof found === 'string') return found;
  const isHere = runClientQuery(server, search, { isRingView: false }).count > 0;
  if (found.matching.length + Number(isHere) > 1)
    return 'ERR clients of several nodes have this address: use CLIENT KILL ID with an id from CLIENT LIST';
  if (isHere) return NO_OTHERS;
  // Without a match, the client may be on a member that the list has omitted.
  return askMembers(found.matching.length === 0 ? fanOut : { ...fanOut, actors: found.matching }, request);
}

/** A string is an error reply. */
async function askMembers({ ring, actors, scope }: FanOut, query: ClientQuery): Promise<OthersResult | string> {
  const absent = scope === 'ring' ? await absentMemberError(ring, actors) : undefined;
  if (absent !== undefined) return absent;
  const isList = query.action === 'list';
  const total = { count: 0, lines: '', matching: [] as number[] };
  let missed: string | undefined;
  for (let first = 0; first < actors.length; first += MEMBERS_AT_ONCE) {
    const batch = actors.slice(first, first + MEMBERS_AT_ONCE);
    const replies = await Promise.all(batch.map((actor) => askMember(ring, actor, query)));
    for (const [at, reply] of replies.entries()) {
      const actor = batch[at] as number;
      const mayOmit = scope === 'auto' ? isList : scope === 'reachable' && reply === 'unreachable';
      // A member that is starting has no clients.
      if (reply === 'starting' || (typeof reply === 'string' && mayOmit)) continue;
      const result =
        typeof reply === 'string' ? PROBLEMS[reply] : (JSON.parse(latin1Text(reply)) as MemberClientResult);
      if (typeof result === 'string') missed ??= `node ${ring.nameOf(actor)} ${result}`;
      else if (result.count > 0) {
        total.count += result.count;
        total.lines += result.lines;
        total.matching.push(actor);
      }
    }
    if (isList && missed !== undefined) return `UNAVAILABLE ${missed}`;
    if (total.lines.length > MAX_LIST_BYTES)
      return 'ERR the ring has too many clients to list: use SCOPE NODE on each node';
  }
  return { ...total, missed };
}

async function absentMemberError(ring: RingApi, actors: readonly number[]): Promise<string | undefined> {
  const reports = await Promise.all(actors.map((actor) => ring.reports.ask(actor, false)));
  for (const [at, report] of reports.entries()) {
    if (typeof report !== 'string') continue;
    const remedy = report === 'unreachable' ? 'SCOPE REACHABLE' : 'SCOPE NODE on each node';
    return `UNAVAILABLE node ${ring.nameOf(actors[at] as number)} ${PROBLEMS[report]}: retry, or use ${remedy}`;
  }
  return undefined;
}

function askMember(
  { reports }: RingApi,
  actor: number,
  { action, filters }: ClientQuery,
): Promise<Uint8Array | MissingDashboardReportReason> {
  const narrow = (filter: ClientFilter): ClientFilter =>
    filter.by === 'id' ? { by: 'id', ids: filter.ids.filter((id) => actorOfClientId(id) === actor) } : filter;
  return reports.queryClients(actor, encodeClientDocument({ action, filters: filters.map(narrow) }));
}
