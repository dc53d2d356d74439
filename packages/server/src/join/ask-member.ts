/**
 * Asks another node a question of `questions.ts`. Older releases answer on the RESP port alone, so that is asked, too,
 * unless this node demands proof of its peers.
 */
import { askServer, AskError } from '../net/ask-server.ts';
import { DialError, type PeerDialer } from '../peer-auth/peer-dialer.ts';
import { JoinRefusal } from './join-answer.ts';
import { isPort } from './node-address.ts';
import { type ListedMember, type MemberAddress, memberText } from './peer-list.ts';
import { parsePresence, type Presence, presenceInStatus, type Question } from './questions.ts';

/** Published in `docs/operating/limits.md`. */
const WAIT_MS = 3000;

export interface Call {
  readonly address: MemberAddress;
  /** The member that is meant, if only that one will do. */
  readonly node?: string;
  readonly question: Question;
  readonly signal: AbortSignal;
}

/** `undefined`: nobody there answers. */
export async function callMember(
  dialer: PeerDialer,
  { address: { host, peerPort, respPort }, node, question, signal }: Call,
): Promise<(Presence & { readonly node: string }) | undefined> {
  try {
    const place = { host, port: peerPort, ...(node !== undefined && { node }) };
    const reply = await within(signal, (limit) => dialer.ask(place, JSON.stringify(question), limit));
    const presence = parsePresence(reply.answer);
    return presence && { ...presence, node: reply.node };
  } catch (error) {
    if (!(error instanceof DialError)) throw error;
    if (error.failure !== 'cut' || !dialer.credentials.methods.includes('none')) return undefined;
  }
  try {
    return presenceInStatus(await askServer({ host, port: respPort }, ['TORC.STATUS'], { waitMs: WAIT_MS }));
  } catch (error) {
    if (!(error instanceof AskError)) throw error;
    return undefined;
  }
}

/** The reply to `TORC.JOIN`, by either port. Rejects with an `AskError` or a `JoinRefusal`. */
export async function askToJoin(
  dialer: PeerDialer,
  { host, respPort, peerPort }: MemberAddress,
  own: ListedMember,
  signal: AbortSignal,
): Promise<string> {
  const member = memberText(own);
  if (dialer.credentials.methods.includes('none')) {
    try {
      const reply = await askServer({ host, port: respPort }, ['TORC.JOIN', member], { waitMs: WAIT_MS });
      if (!/^-(NOAUTH|NOPERM) /.test(reply)) return reply;
    } catch (error) {
      // A port that speaks TLS ends the connection.
      if (!(error instanceof AskError && error.wasReached)) throw error;
    }
  }
  if (!isPort(peerPort))
    throw new AskError(`${host} has no peer port 10,000 above ${respPort}: name it, as in host:port@peer-port`);
  try {
    const question = JSON.stringify({ kind: 'join', member } satisfies Question);
    return (await within(signal, (limit) => dialer.ask({ host, port: peerPort }, question, limit))).answer;
  } catch (error) {
    if (!(error instanceof DialError)) throw error;
    if (error.failure !== 'not-a-member') throw new AskError(error.message);
    throw new JoinRefusal('refused', `the cluster is complete, its members are fixed, and ${own.node} is none of them`);
  }
}

async function within<T>(signal: AbortSignal, work: (limit: AbortSignal) => Promise<T>): Promise<T> {
  const limit = new AbortController();
  const end = (): void => limit.abort();
  const timer = setTimeout(end, signal.aborted ? 0 : WAIT_MS);
  signal.addEventListener('abort', end);
  try {
    return await work(limit.signal);
  } finally {
    clearTimeout(timer);
    signal.removeEventListener('abort', end);
  }
}
