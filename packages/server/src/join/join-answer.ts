/**
 * The messages of TORC.JOIN: a joining node names itself, and gets further addresses or the list of members.
 * `docs/protocols/join.md`.
 */
import { AskError } from '../net/ask-server.ts';
import { checkedList, MOST_MEMBERS, memberText, parseMember, PeerListError, type ListedMember } from './peer-list.ts';

/** Raised when an answer changes its meaning. */
const JOIN_VERSION = 1;
const REFUSAL = /^-(TAKEN|REFUSED) (.*)$/;

export type JoinAnswer =
  | {
      readonly state: 'waiting';
      /** How many are here, and how many there have to be; both 0: the node that was asked founds nothing. */
      readonly here: number;
      readonly expected: number;
      /** Other servers to ask, as `host:port`, the best first. */
      readonly ask: readonly string[];
    }
  | { readonly state: 'formed'; readonly members: readonly ListedMember[] };

/**
 * Why a node may not belong to this cluster. `taken`: another has its name, and may be a process that has died; asking again is worth
 * while. `refused`: it stays so.
 */
export class JoinRefusal extends Error {
  override readonly name = 'JoinRefusal';
  readonly code: 'taken' | 'refused';

  constructor(code: 'taken' | 'refused', message: string) {
    super(message);
    this.code = code;
  }
}

/** Parses the asking node. Throws a `JoinRefusal` for what is no member. */
export function parseAsker(text: string): ListedMember {
  try {
    return parseMember(text);
  } catch (error) {
    if (!(error instanceof PeerListError)) throw error;
    throw new JoinRefusal('refused', error.message);
  }
}

/** A member's answer, which never changes: the list, if the asking node is in it. Throws a `JoinRefusal` for others. */
export function answerOfMember(members: readonly ListedMember[], asker: ListedMember): JoinAnswer {
  const listed = members.find(({ node }) => node === asker.node);
  const wanted = memberText(asker);
  if (listed === undefined) {
    const names = members.map(({ node }) => node).join(', ');
    throw new JoinRefusal(
      'refused',
      `the cluster is complete with ${names}, and its members are fixed, so ${asker.node} cannot join. Found a new cluster with one more in --expect, on new directories, and copy the data through a client`,
    );
  }
  if (memberText(listed) !== wanted) {
    throw new JoinRefusal(
      'refused',
      `${asker.node} is a member as ${memberText(listed)}, and asked as ${wanted}: start it with the flags that say the first, or choose another --node`,
    );
  }
  return { state: 'formed', members };
}

export function encodeAnswer(answer: JoinAnswer): string {
  const body = answer.state === 'formed' ? { ...answer, members: answer.members.map(memberText) } : answer;
  return JSON.stringify({ joinVersion: JOIN_VERSION, ...body });
}

/** The reply of a server. Throws the `JoinRefusal` that it is, and an `AskError` for what is no answer. */
export function decodeAnswer(text: string): JoinAnswer {
  const [, code, why = ''] = REFUSAL.exec(text) ?? [];
  if (code !== undefined) throw new JoinRefusal(code === 'TAKEN' ? 'taken' : 'refused', why);
  const answer = text.startsWith('{') ? answerIn(text) : undefined;
  if (answer === undefined) throw new AskError(`no answer to a node that joins: ${JSON.stringify(text.slice(0, 200))}`);
  return answer;
}

function answerIn(text: string): JoinAnswer | undefined {
  try {
    const { joinVersion, state, here, expected, ask, members } = JSON.parse(text) as Readonly<Record<string, unknown>>;
    if (joinVersion !== JOIN_VERSION) return undefined;
    if (state === 'formed' && isTexts(members)) return { state, members: checkedList(members.map(parseMember)) };
    if (state !== 'waiting' || typeof here !== 'number' || typeof expected !== 'number') return undefined;
    return isTexts(ask) ? { state, here, expected, ask } : undefined;
  } catch (error) {
    if (error instanceof SyntaxError || error instanceof PeerListError) return undefined;
    throw error;
  }
}

function isTexts(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.length <= MOST_MEMBERS && value.every((item) => typeof item === 'string');
}
