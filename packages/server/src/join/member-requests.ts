/** Sends one of the requests defined in `peer-requests.ts` to another node's peer port. */
import type { Endpoint, MemberAddress } from '@torc/base/address';
import { areCompatible, incompatibilityText, PROTOCOL, protocolFeatures } from '@torc/base/protocol';
import { sendOneRespCommand, AskError } from '../net/ask-server.ts';
import { DialError, type PeerDialer } from '../peer-auth/peer-dialer.ts';
import { JoinRefusal, parsePeerPortRedirect, PASSWORD_PROBLEM, PASSWORD_REFUSAL } from './join-answer.ts';
import { isPort } from '../settings/node-address.ts';
import { type PeerListEntry, memberText } from '../settings/peer-list.ts';
import {
  parseAddressExchangeReply,
  type AddressExchangeReply,
  parseProtocolFromStatus,
  type JoinerDescription,
  type PeerRequest,
} from './peer-requests.ts';

export const REQUEST_TIMEOUT_MS = 3000;

export interface MemberRequest {
  readonly address: MemberAddress;
  /** The expected member name. If omitted, any member is accepted. */
  readonly node?: string;
  readonly question: PeerRequest;
  readonly signal: AbortSignal;
  /** Called if nothing listens on the peer port. */
  readonly onAbsent?: (() => void) | undefined;
}

/** Sends an address request to a member, and returns the reply. Returns `undefined` if no node responds. */
export async function requestMemberAddresses(
  dialer: PeerDialer,
  { address: { host, peerPort }, node, question, signal, onAbsent }: MemberRequest,
): Promise<(AddressExchangeReply & { readonly node: string }) | undefined> {
  try {
    const place = { host, port: peerPort, ...(node !== undefined && { node }) };
    const reply = await dialer.ask(place, JSON.stringify(question), withRequestTimeout(signal));
    const presence = parseAddressExchangeReply(reply.answer);
    return presence && { ...presence, node: reply.node };
  } catch (error) {
    if (!(error instanceof DialError)) throw error;
    if (error.failure === 'absent') onAbsent?.();
    return undefined;
  }
}

/**
 * Sends a join request to another node's client port or peer port, and returns the reply. If `own.freeBytes` is set,
 * the request also asks to add this node as a new member. Rejects with an `AskError` or a `JoinRefusal`.
 */
export async function sendJoinRequest(
  dialer: PeerDialer,
  { host, respPort, peerPort: usualPort }: MemberAddress,
  own: { readonly member: PeerListEntry; readonly freeBytes?: number } & JoinerDescription,
  signal: AbortSignal,
): Promise<string> {
  const member = memberText(own.member);
  const reply = dialer.credentials.methods.includes('none')
    ? await joinViaClientPort({ host, port: respPort }, member)
    : '';
  const toldPort = parsePeerPortRedirect(reply);
  if (reply !== '' && toldPort === undefined) return reply;
  if (toldPort !== undefined) await requireCompatibleRing({ host, port: respPort });
  const port = toldPort ?? usualPort;
  if (!isPort(port))
    throw new AskError(
      `the default peer port of ${host} (${respPort} + 10,000) is out of range: use host:port@peer-port`,
    );
  try {
    const question = JSON.stringify({
      ...own,
      kind: 'join',
      member,
      features: protocolFeatures(),
    } satisfies PeerRequest);
    return (await dialer.ask({ host, port }, question, withRequestTimeout(signal), 'first')).answer;
  } catch (error) {
    if (!(error instanceof DialError)) throw error;
    if (error.failure === 'needs-password') throw new JoinRefusal('refused', PASSWORD_PROBLEM);
    throw new AskError(error.message);
  }
}

/** Whether the member at this address refuses this node for lack of the ring's password. One that is down does not. */
export async function lacksPasswordOf(
  dialer: PeerDialer,
  member: Pick<PeerListEntry, 'node' | 'host' | 'peerPort'>,
  signal: AbortSignal,
): Promise<boolean> {
  const place = { host: member.host, port: member.peerPort, node: member.node };
  const question = JSON.stringify({ kind: 'check-password' } satisfies PeerRequest);
  try {
    return (await dialer.ask(place, question, signal, 'first')).answer === PASSWORD_REFUSAL;
  } catch (error) {
    if (!(error instanceof DialError)) throw error;
    return error.failure === 'needs-password';
  }
}

/** A ring before release 0.5 would admit this node, and then wait for a member that refuses all its peers. */
async function requireCompatibleRing(endpoint: Endpoint): Promise<void> {
  const status = await sendOneRespCommand(endpoint, ['TORC.STATUS'], REQUEST_TIMEOUT_MS);
  const protocol = parseProtocolFromStatus(status);
  if (protocol === undefined || areCompatible(protocol, PROTOCOL)) return;
  const own = { name: 'this node', protocol: PROTOCOL };
  throw new JoinRefusal('refused', incompatibilityText({ name: 'the ring', protocol }, own));
}

/** Sends TORC.JOIN to the client port. Returns the reply, or an empty string if the port requires a password or TLS. */
async function joinViaClientPort(endpoint: Endpoint, member: string): Promise<string> {
  try {
    const reply = await sendOneRespCommand(endpoint, ['TORC.JOIN', member], REQUEST_TIMEOUT_MS);
    return /^-(NOAUTH|NOPERM|DENIED) /.test(reply) ? '' : reply;
  } catch (error) {
    // If the server accepted the connection and then closed it, assume that the port requires TLS.
    if (!(error instanceof AskError && error.wasReached)) throw error;
    return '';
  }
}

/** Returns a signal that aborts after `REQUEST_TIMEOUT_MS`, or earlier if `signal` aborts. */
function withRequestTimeout(signal: AbortSignal): AbortSignal {
  return AbortSignal.any([signal, AbortSignal.timeout(REQUEST_TIMEOUT_MS)]);
}
