/** The subcommands of CLIENT for client-side caching: TRACKING, CACHING, GETREDIR and TRACKINGINFO. */
import { latin1Bytes } from '@torc/base/bytes';
import { argText, NOT_AN_INTEGER, SYNTAX_ERROR } from '../../args.ts';
import type { Session, TrackingOptions } from '../../session.ts';
import type { AdminCall, AdminSubcommand } from '../admin-server.ts';

/** Limits on the prefixes of one connection. Published in `docs/reference/limits.md`. */
const MAX_PREFIXES = 256;
const MAX_PREFIX_BYTES = 1024;

const SWITCHES = ['bcast', 'optin', 'optout', 'noloop'] as const;
const DISABLE_FIRST = 'before disabling tracking for this client, and then re-enabling it with a different mode.';
const NO_OVERLAP = 'Prefixes for a single client must not overlap.';

interface TrackingArgs {
  readonly switches: Set<(typeof SWITCHES)[number]>;
  readonly prefixes: string[];
  redirect: number;
}

const tracking: AdminSubcommand = {
  needsConnection: true,
  since: '6.0.0',
  summary: 'Turns the invalidation messages for client-side caching on or off.',
  syntax: '<ON | OFF> [REDIRECT client-id:integer] [PREFIX prefix]... [BCAST] [OPTIN] [OPTOUT] [NOLOOP]',
  comesAfterAll: true,
  mayQueue: () => true,
  begin: (call) => (call.isWord(2, 'on') ? call.server.tracker.prepare().then(() => true) : undefined),
  run(call): void {
    const { reply, server, session } = call;
    const asked = parseTrackingArgs(call);
    if (typeof asked === 'string') return reply.error(asked);
    if (call.isWord(2, 'off')) server.tracker.disable(session);
    else {
      const problem = call.isWord(2, 'on')
        ? (modeProblem(session, asked) ?? prefixProblem(session, asked))
        : SYNTAX_ERROR;
      if (problem !== undefined) return reply.error(problem);
      enable(call, asked);
    }
    reply.ok();
  },
};

function enable({ result, server, session }: AdminCall, { prefixes, redirect, switches }: TrackingArgs): void {
  const mode = (['bcast', 'optin', 'optout'] as const).find((one) => switches.has(one)) ?? 'default';
  const options: TrackingOptions = { mode, noLoop: switches.has('noloop'), redirect };
  server.tracker.enable(session, options, mode === 'bcast' && prefixes.length === 0 ? [''] : prefixes);
  // No result means that the command runs inside a transaction. That transaction's reads are not tracked, so the client
  // must not keep them.
  if (result === undefined) server.tracker.enabledInTransaction(session);
}

/** Returns the options, or an error reply as a string. */
function parseTrackingArgs(call: AdminCall): TrackingArgs | string {
  const { args } = call;
  const asked: TrackingArgs = { switches: new Set(), prefixes: [], redirect: 0 };
  for (let at = 3; at < args.count; at += 1) {
    const hasValue = at + 1 < args.count;
    const name = SWITCHES.find((word) => call.isWord(at, word));
    if (name !== undefined) asked.switches.add(name);
    else if (hasValue && call.isWord(at, 'prefix')) asked.prefixes.push(argText(args, (at += 1)));
    else if (hasValue && call.isWord(at, 'redirect')) {
      if (asked.redirect !== 0) return 'ERR A client can only redirect to a single other client';
      const id = call.int64((at += 1));
      if (id === undefined) return NOT_AN_INTEGER;
      asked.redirect = Number(id);
      const problem = redirectProblem(call, asked.redirect);
      if (problem !== undefined) return problem;
    } else return SYNTAX_ERROR;
  }
  return asked;
}

/**
 * Returns an error if the client may not redirect to this connection. Unread invalidations can get their receiver
 * disconnected, so redirecting to another user's connection requires the permission for CLIENT KILL.
 */
function redirectProblem({ server, session: { account } }: AdminCall, id: number): string | undefined {
  const target = server.tracker.connection(id);
  if (target === undefined || target.output.isEnding || target.session.isHttp)
    return 'ERR The client ID you want redirect to does not exist';
  if (target.session.account === account || account?.rights.allows('client|kill') === true) return undefined;
  return 'NOPERM the connection to redirect to belongs to another user: authenticate both as the same user';
}

function modeProblem(session: Session, { prefixes, switches }: TrackingArgs): string | undefined {
  const [isBcast, isOptIn, isOptOut] = [switches.has('bcast'), switches.has('optin'), switches.has('optout')];
  const oldMode = session.tracking?.options.mode;
  if (!isBcast && prefixes.length > 0) return 'ERR PREFIX option requires BCAST mode to be enabled';
  if (oldMode !== undefined && (oldMode === 'bcast') !== isBcast) {
    return `ERR You can't switch BCAST mode on/off ${DISABLE_FIRST}`;
  }
  if (isBcast && (isOptIn || isOptOut)) return 'ERR OPTIN and OPTOUT are not compatible with BCAST';
  if (isOptIn && isOptOut) return "ERR You can't specify both OPTIN mode and OPTOUT mode";
  if ((isOptIn && oldMode === 'optout') || (isOptOut && oldMode === 'optin')) {
    return `ERR You can't switch OPTIN/OPTOUT mode ${DISABLE_FIRST}`;
  }
  return undefined;
}

function prefixProblem(session: Session, { prefixes }: TrackingArgs): string | undefined {
  const existing = sortedPrefixes(session);
  if (existing.length + prefixes.length > MAX_PREFIXES || prefixes.some(({ length }) => length > MAX_PREFIX_BYTES)) {
    return `ERR a connection may track at most ${MAX_PREFIXES} prefixes of ${MAX_PREFIX_BYTES} bytes each`;
  }
  for (const [at, prefix] of prefixes.entries()) {
    const overlaps = (other: string): boolean => prefix.startsWith(other) || other.startsWith(prefix);
    const [old, given] = [existing.find(overlaps), prefixes.slice(at + 1).find(overlaps)];
    if (old !== undefined) return `ERR Prefix '${prefix}' overlaps with an existing prefix '${old}'. ${NO_OVERLAP}`;
    if (given !== undefined) {
      return `ERR Prefix '${prefix}' overlaps with another provided prefix '${given}'. ${NO_OVERLAP}`;
    }
  }
  return undefined;
}

function sortedPrefixes(session: Session): string[] {
  return [...(session.tracking?.prefixes ?? [])].sort();
}

const caching: AdminSubcommand = {
  needsConnection: true,
  since: '6.0.0',
  summary: 'Says whether the keys of the next command or transaction are tracked, in OPTIN or OPTOUT mode.',
  syntax: '<YES | NO>',
  run(call): void {
    const { reply } = call;
    const client = call.session.tracking;
    if (client === undefined) {
      return reply.error(
        'ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled',
      );
    }
    const isYes = call.isWord(2, 'yes');
    if (!isYes && !call.isWord(2, 'no')) return reply.error(SYNTAX_ERROR);
    if (client.options.mode !== (isYes ? 'optin' : 'optout')) {
      const [word, mode] = isYes ? ['YES', 'OPTIN'] : ['NO', 'OPTOUT'];
      return reply.error(`ERR CLIENT CACHING ${word} is only valid when tracking is enabled in ${mode} mode.`);
    }
    client.setCaching(call);
    reply.ok();
  },
};

const getredir: AdminSubcommand = {
  needsConnection: true,
  since: '6.0.0',
  summary: 'Returns the ID of the connection that receives the invalidations; 0 for this one, -1 without tracking.',
  run: ({ reply, session }) => reply.integer(redirectOf(session)),
};

const trackinginfo: AdminSubcommand = {
  needsConnection: true,
  since: '6.2.0',
  summary: "Describes the connection's use of client-side caching.",
  run({ reply, session }): void {
    const prefixes = sortedPrefixes(session).map(latin1Bytes);
    reply.value({ flags: new Set(trackingFlags(session)), redirect: redirectOf(session), prefixes });
  },
};

function redirectOf(session: Session): number {
  return session.tracking?.options.redirect ?? -1;
}

function trackingFlags({ tracking: client }: Session): string[] {
  if (client === undefined) return ['off'];
  const { mode, noLoop } = client.options;
  const flags = mode === 'default' ? ['on'] : ['on', mode];
  if (client.isCachingSet && mode === 'optin') flags.push('caching-yes');
  if (client.isCachingSet && mode === 'optout') flags.push('caching-no');
  if (noLoop) flags.push('noloop');
  if (client.isRedirectBroken) flags.push('broken_redirect');
  return flags;
}

export const TRACKING_SUBCOMMANDS: Readonly<Record<string, AdminSubcommand>> = {
  caching,
  getredir,
  tracking,
  trackinginfo,
};
