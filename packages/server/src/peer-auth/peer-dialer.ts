/** Opens connections to the peer ports of other nodes, using the best authentication method that both sides support. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { type Endpoint, endpointText } from '@torc/base/address';
import { lookupHost } from '../net/host-resolver.ts';
import { errorCodeOf } from '../process/error-code.ts';
import { nodeNameOf } from '../tls/certificates.ts';
import { describeTlsError } from '../tls/describe-tls-error.ts';
import {
  WILDCARD_NODE_NAME,
  DialerHandshake,
  type AuthMethod,
  NONCE_BYTES,
  type PeerConnectionPurpose,
  type RefusalReason,
  handshakeRefusalText,
  type HandshakeCredentials,
} from './handshake.ts';
import type { PeerCredentials } from './peer-credentials.ts';
import { MAX_REPLY_BYTES, MAX_HANDSHAKE_LINE_BYTES, MAX_PASSWORD_KEYS, readLine } from './socket-lines.ts';

export interface PeerEndpoint extends Endpoint {
  /** The expected node name. If omitted, any node is accepted. */
  readonly node?: string;
}

/**
 * Why an outgoing peer connection failed. `absent`: the TCP connection was refused. `cut`: the remote node closed the
 * connection without giving a reason.
 */
export type DialFailure = 'absent' | 'unreachable' | 'cut' | 'bad-tls' | RefusalReason;

export class DialError extends Error {
  override readonly name = 'DialError';
  readonly failure: DialFailure;

  constructor(failure: DialFailure, message: string) {
    super(message);
    this.failure = failure;
  }
}

export interface DialedPeer {
  readonly socket: Socket;
  /** The name that the other side gave in the handshake, or `undefined` if there was no handshake. */
  readonly node?: string;
}

/** Failures after which the next authentication method is tried. */
const TRY_NEXT_METHOD: readonly DialFailure[] = [
  'cut',
  'bad-tls',
  'no-credentials',
  'wrong-secret',
  'needs-password',
  'wrong-certificate',
];

/**
 * When the method `password` is used: after `none` has been refused for lack of it, before `none`, or in its place.
 * Release 0.6 logs a warning for each attempt.
 */
export type PasswordUse = 'on-demand' | 'first' | 'only';

export class PeerDialer {
  readonly credentials: PeerCredentials;
  readonly #node: string;

  constructor(node: string, credentials: PeerCredentials) {
    this.#node = node;
    this.credentials = credentials;
  }

  /**
   * Connects to a peer, trying each authentication method in turn. The host name is resolved on every call. If all
   * methods fail, rejects with the first `DialError` that states a reason.
   */
  async open(
    place: PeerEndpoint,
    purpose: PeerConnectionPurpose,
    signal: AbortSignal,
    passwordUse: PasswordUse = 'on-demand',
  ): Promise<DialedPeer> {
    let first: DialError | undefined;
    let isDemanded = passwordUse !== 'on-demand';
    for (const method of this.#methodsFor(place, passwordUse)) {
      if (method === 'password' && !isDemanded) break;
      const socket = await connected(place, signal);
      const cut = (): void => void socket.destroy();
      signal.addEventListener('abort', cut);
      try {
        return method === 'none' && purpose === 'frames'
          ? { socket }
          : await this.#handshake(socket, place, purpose, method);
      } catch (error) {
        cut();
        if (signal.aborted) throw timeoutError(place);
        if (!(error instanceof DialError)) throw error;
        // Release 0.6 takes the method `password` for a malformed handshake.
        const isUnknown = method === 'password' && error.failure === 'malformed';
        if (!isUnknown && !TRY_NEXT_METHOD.includes(error.failure)) throw error;
        isDemanded ||= error.failure === 'needs-password';
        // If `none` follows, its outcome shows whether the password was needed.
        if (method === 'password' && passwordUse === 'first') continue;
        if (first === undefined || first.failure === 'cut')
          first = isUnknown ? refusalError(place, 'needs-password') : error;
      } finally {
        signal.removeEventListener('abort', cut);
      }
    }
    throw first as DialError;
  }

  /** Sends a one-line request over a new connection, and returns the one-line reply. Rejects with a `DialError`. */
  async ask(
    place: PeerEndpoint,
    question: string,
    signal: AbortSignal,
    passwordUse?: PasswordUse,
  ): Promise<{ node: string; answer: string }> {
    const { socket, node = '' } = await this.open(place, 'question', signal, passwordUse);
    const cut = (): void => void socket.destroy();
    signal.addEventListener('abort', cut);
    socket.write(`${question}\n`);
    const answer = await readLine(socket, MAX_REPLY_BYTES);
    signal.removeEventListener('abort', cut);
    cut();
    if (answer === undefined) throw signal.aborted ? timeoutError(place) : closedError(place);
    return { node, answer };
  }

  #methodsFor({ node }: PeerEndpoint, passwordUse: PasswordUse): readonly AuthMethod[] {
    const { methods, password } = this.credentials;
    if (password === undefined || password.keysOfferedTo(node).length === 0) return methods;
    const inPlaceOfNone = {
      'on-demand': ['none', 'password'],
      first: ['password', 'none'],
      only: ['password'],
    } as const;
    return methods.flatMap((method) => (method === 'none' ? inPlaceOfNone[passwordUse] : [method]));
  }

  async #handshake(
    plain: Socket,
    place: PeerEndpoint,
    purpose: PeerConnectionPurpose,
    method: AuthMethod,
  ): Promise<DialedPeer> {
    const { socket, ...certified } = method === 'tls' ? await this.#startTls(plain, place) : { socket: plain };
    const nonce = randomBytes(NONCE_BYTES).toString('hex');
    const opening = { purpose, method, from: this.#node, to: place.node ?? WILDCARD_NODE_NAME, nonce };
    const { password, secrets } = this.credentials;
    const keys =
      method === 'password' ? password?.keysOfferedTo(place.node).slice(0, MAX_PASSWORD_KEYS) : secrets?.value;
    const handshake = new DialerHandshake(opening, { secrets: keys ?? [], ...certified });
    for (let next = handshake.firstLine; ;) {
      socket.write(`${next}\n`);
      const line = await readLine(socket, MAX_HANDSHAKE_LINE_BYTES);
      if (line === undefined) throw closedError(place);
      const { say = '', end } = handshake.receive(line);
      if (end !== undefined && 'peer' in end) {
        if (method === 'password' && password !== undefined) password.wasProved = true;
        return { socket, node: end.peer };
      }
      if (end !== undefined) throw refusalError(place, end.refusal);
      next = say;
    }
  }

  #startTls(
    plain: Socket,
    place: PeerEndpoint,
  ): Promise<{ readonly socket: Socket } & Pick<HandshakeCredentials, 'certified'>> {
    const secureContext = this.credentials.certificates?.value.context;
    // Skip the TLS host name check. A peer certificate contains a node name instead of a host name, so that nodes can
    // change address. Torc's own authentication handshake checks the node name afterwards.
    const options = { socket: plain, secureContext, rejectUnauthorized: true, checkServerIdentity: () => undefined };
    return new Promise((resolve, reject) => {
      const socket = connectTls(options, () => {
        const certificate = socket.getPeerX509Certificate();
        resolve({ socket, certified: { node: certificate && nodeNameOf(certificate) } });
      });
      socket.on('error', (error: Error) => {
        const isCut = ['ECONNRESET', 'EPIPE'].includes(errorCodeOf(error));
        reject(
          isCut ? closedError(place) : new DialError('bad-tls', `${endpointText(place)}: ${describeTlsError(error)}`),
        );
        socket.destroy();
      });
      socket.once('close', () => reject(closedError(place)));
    });
  }
}

async function connected(place: Endpoint, signal: AbortSignal): Promise<Socket> {
  const socket = connect({
    host: place.host,
    port: place.port,
    lookup: lookupHost,
    allowHalfOpen: true,
    noDelay: true,
  });
  socket.on('error', () => socket.destroy());
  try {
    await once(socket, 'connect', { signal });
    return socket;
  } catch (error) {
    socket.destroy();
    if (signal.aborted) throw timeoutError(place);
    if (errorCodeOf(error) === 'ECONNREFUSED')
      throw new DialError('absent', `nothing is listening on ${endpointText(place)}`);
    const why = ['ENOTFOUND', 'EAI_AGAIN'].includes(errorCodeOf(error))
      ? 'the host name could not be resolved'
      : errorCodeOf(error);
    throw new DialError('unreachable', `${endpointText(place)} cannot be reached: ${why}`);
  }
}

function refusalError(place: Endpoint, refusal: RefusalReason): DialError {
  return new DialError(refusal, `${endpointText(place)}: ${handshakeRefusalText(refusal)}`);
}

function timeoutError(place: Endpoint): DialError {
  return new DialError(
    'unreachable',
    `${endpointText(place)} did not answer in time: it may be stopped or unreachable`,
  );
}

function closedError(place: Endpoint): DialError {
  const causes = 'either the node is still starting, this is not a peer port, or the credentials were not accepted';
  return new DialError('cut', `${endpointText(place)} closed the connection: ${causes}`);
}
