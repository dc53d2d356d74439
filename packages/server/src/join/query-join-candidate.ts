/**
 * Asks the node that an operator named in `torc add` to describe itself. The operator usually types only the node's
 * client port, but the request goes to its peer port. If the request fails, the client port is probed too, so that the
 * error message can refer to the port that the operator typed.
 */
import { type Endpoint, endpointText, type MemberAddress } from '@torc/base/address';
import { fallbackOnRejection } from '@torc/base/errors';
import { AskError, sendOneRespCommand } from '../net/ask-server.ts';
import { DialError, type DialFailure, type PeerDialer } from '../peer-auth/peer-dialer.ts';
import { REQUEST_TIMEOUT_MS } from './member-requests.ts';
import { addressText, isPort } from '../settings/node-address.ts';
import { type JoinCandidate, parseJoinCandidate, type PeerRequest } from './peer-requests.ts';

const START = 'start the new node with --standby on an empty directory';

/**
 * Failures to connect to the peer port that may mean that the operator gave a wrong address. After one of these, the
 * client port is probed to produce a more specific error.
 */
const UNEXPLAINED: readonly DialFailure[] = ['absent', 'cut', 'malformed'];

/**
 * Asks the node at this address, which is waiting to be added to a ring, for its attributes and free disk space.
 * Rejects with an `AskError` that suggests a fix.
 */
export async function queryJoinCandidate(dialer: PeerDialer, at: MemberAddress): Promise<JoinCandidate> {
  const { host, respPort, peerPort } = at;
  const answer = await describe(dialer, { host, port: peerPort });
  if (!(answer instanceof DialError)) return answer;
  const typed = { host, port: respPort };
  if (UNEXPLAINED.includes(answer.failure)) throw await explain(dialer, typed, peerPort, answer);
  if (answer.failure === 'needs-password') {
    throw new AskError(
      `the node at ${endpointText(typed)} lacks the ring's password`,
      "start it with the ring's release, and with an administrator's current password in --requirepass-file or --aclfile",
    );
  }
  const remedy =
    answer.failure === 'unreachable'
      ? 'check the host name, and that this node can reach that port'
      : 'start the new node with the peer credentials of the ring';
  throw new AskError(`cannot connect to the peer port of ${endpointText(typed)} (${answer.message})`, remedy);
}

async function describe(dialer: PeerDialer, endpoint: Endpoint): Promise<JoinCandidate | DialError> {
  if (!isPort(endpoint.port)) return new DialError('absent', 'the default peer port (port + 10000) is above 65535');
  try {
    const question = JSON.stringify({ kind: 'describe' } satisfies PeerRequest);
    const passwordUse = dialer.credentials.password?.isRequired === true ? 'only' : 'on-demand';
    const { node, answer } = await dialer.ask(endpoint, question, AbortSignal.timeout(REQUEST_TIMEOUT_MS), passwordUse);
    const candidate = parseJoinCandidate(answer);
    if (candidate?.member.node === node) return candidate;
    return new DialError('cut', `${node} already belongs to a ring, or is bootstrapping one`);
  } catch (error) {
    if (!(error instanceof DialError)) throw error;
    return error;
  }
}

async function explain(dialer: PeerDialer, typed: Endpoint, peerPort: number, failure: DialError): Promise<AskError> {
  const address = endpointText(typed);
  const atTyped = await describe(dialer, typed);
  if (!(atTyped instanceof DialError)) {
    const { member } = atTyped;
    return new AskError(
      `expected a client port, but ${address} is the peer port of ${member.node}`,
      `use the address ${addressText(member)}`,
    );
  }
  if (atTyped.failure === 'absent') return new AskError(`nothing is listening on ${address}`, START);
  // The reply is the empty string if the port uses TLS or does not speak RESP.
  const reply = await sendOneRespCommand(typed, ['PING'], REQUEST_TIMEOUT_MS).catch(
    fallbackOnRejection([AskError], ''),
  );
  if (/^('?PONG|-NOAUTH|-NOPERM|-DENIED)/.test(reply)) {
    return new AskError(`the server at ${address} is already serving clients and is not in standby mode`, START);
  }
  if (reply.startsWith('-LOADING') && failure.failure === 'absent') {
    const remedy = 'give the address as host:port@peer-port';
    return new AskError(`the node at ${address} is waiting to be added, but its peer port is not ${peerPort}`, remedy);
  }
  const remedy = `${START} and with the peer credentials of the ring; give its address as host:port or host:port@peer-port`;
  return new AskError(`no standby node found at ${address} (peer port: ${failure.message})`, remedy);
}
