/**
 * The messages of TORC.JOIN. A joining node sends its name, address and attributes. The reply contains one of three
 * things: more server addresses to try, the list of founding members, or a topology that includes the joining node. See
 * `docs/internals/protocols/join.md`.
 */
import { fallbackOn } from '@torc/base/errors';
import { AskError } from '../net/ask-server.ts';
import { MIN_SILENCE_BEFORE_ADDRESS_CHANGE_MS } from './member-addresses.ts';
import { addressText, parseAddress } from '../settings/node-address.ts';
import {
  validateMemberList,
  MAX_MEMBERS,
  memberText,
  parseMember,
  PeerListError,
  type PeerListEntry,
} from '../settings/peer-list.ts';

/** Incremented when the meaning of a reply changes. */
const JOIN_VERSION = 1;
const REFUSAL = /^-(TAKEN|REFUSED|TRYAGAIN) (.*)$/;
const BASE64 = /^[\d+/A-Za-z]+={0,2}$/;

export type JoinAnswer =
  | {
      readonly state: 'waiting';
      /**
       * `here` is the number of nodes that have arrived to bootstrap the ring, and `expected` is the number required.
       * Both are 0 if the responding node is not bootstrapping a ring.
       */
      readonly here: number;
      readonly expected: number;
      /** Other servers to try, as `host:port`, in order of preference. */
      readonly ask: readonly string[];
      /** Why a member does not admit the node yet. The joining node logs this text. */
      readonly why?: string;
    }
  | { readonly state: 'formed'; readonly members: readonly PeerListEntry[] }
  /**
   * The reply that accepts a node into a ring whose membership has changed since its creation, or that has unsharded
   * databases. It carries the current topology in base64, instead of the list of founding members.
   */
  | { readonly state: 'admitted'; readonly topology: string };

type RefusalCode = 'taken' | 'tryagain' | 'refused';

/**
 * A rejected join request.
 *
 * - `taken`: another node has the same name. It may be dead, so a retry can succeed.
 * - `tryagain`: the ring cannot change its membership at the moment.
 * - `refused`: the rejection is permanent.
 */
export class JoinRefusal extends Error {
  override readonly name = 'JoinRefusal';
  readonly code: RefusalCode;

  constructor(code: RefusalCode, message: string) {
    super(message);
    this.code = code;
  }
}

export const PASSWORD_PROBLEM =
  "the ring has a password, and this node lacks it: start it with the current password of one of the ring's administrators, in --requirepass-file or --aclfile";

/** The reply to a node that has not proved the ring's password. */
export const PASSWORD_REFUSAL: string = `-REFUSED ${PASSWORD_PROBLEM}`;

/** Returns the reply text, with a leading `-` for an error. `from` is the sender's authenticated name. */
export async function replyTextForJoinRequest(
  answer: (asker: PeerListEntry) => JoinAnswer | Promise<JoinAnswer>,
  text: string,
  from?: string,
): Promise<string> {
  try {
    const asker = parseMember(text);
    if (asker.node !== (from ?? asker.node)) throw new JoinRefusal('refused', `${from} cannot join as ${asker.node}`);
    return encodeJoinAnswer(await answer(asker));
  } catch (error) {
    return joinRefusalReplyText(error);
  }
}

/** Formats a rejection as an error reply. Rethrows any other error. */
export function joinRefusalReplyText(error: unknown): string {
  if (!(error instanceof JoinRefusal || error instanceof PeerListError)) throw error;
  return `-${error instanceof JoinRefusal ? error.code.toUpperCase() : 'REFUSED'} ${error.message}`;
}

/**
 * Builds the rejection for a new node that asks to join on the client (RESP) port. Any client can use that port, so new
 * nodes must use the peer port instead. The message contains the peer port number, which the joining node extracts with
 * `parsePeerPortRedirect`.
 */
export function redirectToPeerPortError(node: string, peerPort: number): JoinRefusal {
  return new JoinRefusal('refused', `${node} is not a member; new members must ask at the peer port ${peerPort}`);
}

/** Extracts the port from a reply made by `redirectToPeerPortError`. */
export function parsePeerPortRedirect(reply: string): number | undefined {
  const port = /^-REFUSED .* ask at the peer port (\d{1,5})$/.exec(reply)?.[1];
  return port === undefined ? undefined : Number(port);
}

/**
 * Builds a member's reply to a join request from `asker`. The reply contains the member list. Throws a `JoinRefusal` if
 * `asker` is not in that list.
 *
 * `mayUseAddress` says whether `asker` is allowed to use the address given in its request. If `mayUseAddress` is
 * omitted, that address must equal the one in the member list.
 */
export function joinAnswerWithMemberList(
  members: readonly PeerListEntry[],
  asker: PeerListEntry,
  mayUseAddress?: boolean,
): JoinAnswer {
  const listed = members.find(({ node }) => node === asker.node);
  const wanted = memberText(asker);
  if (listed === undefined) {
    const names = members.map(({ node }) => node).join(', ');
    throw new JoinRefusal('refused', `${asker.node} is not one of the members ${names}: check its --node and --join`);
  }
  const { host, respPort, peerPort } = mayUseAddress === true ? asker : listed;
  if (mayUseAddress === false || memberText({ ...listed, host, respPort, peerPort }) !== wanted) {
    throw new JoinRefusal(
      'refused',
      `${asker.node} is registered as ${memberText(listed)}, but tried to join as ${wanted}: start it with flags that match the registration, or choose another --node. A new address is accepted once the old one has been unreachable for ${MIN_SILENCE_BEFORE_ADDRESS_CHANGE_MS / 1000} s`,
    );
  }
  return { state: 'formed', members };
}

/** Builds the reply that carries an encoded topology. */
export function joinAdmittedAnswer(topology: Uint8Array): Extract<JoinAnswer, { state: 'admitted' }> {
  return { state: 'admitted', topology: Buffer.from(topology).toString('base64') };
}

export function encodeJoinAnswer(answer: JoinAnswer): string {
  const body = answer.state === 'formed' ? { ...answer, members: answer.members.map(memberText) } : answer;
  return JSON.stringify({ joinVersion: JOIN_VERSION, ...body });
}

/** Parses a reply. Throws a `JoinRefusal` for a rejection, and an `AskError` for an invalid reply. */
export function decodeJoinAnswer(text: string): JoinAnswer {
  const [, code, why = ''] = REFUSAL.exec(text) ?? [];
  if (code !== undefined) throw new JoinRefusal(code.toLowerCase() as RefusalCode, why);
  const answer = text.startsWith('{')
    ? fallbackOn([SyntaxError, PeerListError], undefined, () => answerIn(text))
    : undefined;
  if (answer === undefined)
    throw new AskError(`unexpected reply to a join request: ${JSON.stringify(text.slice(0, 200))}`);
  return answer;
}

function answerIn(text: string): JoinAnswer | undefined {
  const { joinVersion, state, here, expected, ask, why, members, topology } = JSON.parse(text) as Readonly<
    Record<string, unknown>
  >;
  if (joinVersion !== JOIN_VERSION) return undefined;
  if (state === 'formed' && isTexts(members)) return { state, members: validateMemberList(members.map(parseMember)) };
  if (state === 'admitted' && typeof topology === 'string' && BASE64.test(topology)) return { state, topology };
  if (state !== 'waiting' || typeof here !== 'number' || typeof expected !== 'number') return undefined;
  if (!isTexts(ask)) return undefined;
  const endpoints = ask.map((one) => addressText(parseAddress(one)));
  return { state, here, expected, ask: endpoints, ...(typeof why === 'string' && { why }) };
}

function isTexts(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.length <= MAX_MEMBERS && value.every((item) => typeof item === 'string');
}
