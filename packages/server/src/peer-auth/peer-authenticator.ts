/**
 * Authenticates incoming connections on the peer port. An accepted connection is either handed to the transport, or
 * carries a single request that is answered here. A connection's first bytes show whether it starts with TLS, with the
 * handshake of `handshake.ts`, or directly with transport frames.
 *
 * 1. No connection is handed on or answered unless one of the node's authentication methods has accepted it.
 * 2. The time and memory that a connection can use here are limited.
 * 3. When too many connections are waiting here, those from the address with the most connections are closed first. A
 *    flood from one address therefore does not displace other members.
 */
import { randomBytes } from 'node:crypto';
import type { Socket } from 'node:net';
import { nodeNameOf } from '../tls/certificates.ts';
import { TlsAcceptor } from '../tls/tls-acceptor.ts';
import { AcceptorHandshake, MAGIC, NONCE_BYTES, handshakeRefusalText, type HandshakeCredentials } from './handshake.ts';
import { NO_CREDENTIALS, type PeerCredentials } from './peer-credentials.ts';
import {
  MAX_HANDSHAKE_LINE_BYTES,
  MAX_PASSWORD_PROOF_BYTES,
  MAX_REQUEST_BYTES,
  readLine,
  readUntil,
} from './socket-lines.ts';

const AUTH_TIMEOUT_MS = 3000;
const MAX_PENDING = 128;
const MAX_TLS_PER_SECOND = 100;

const SNIFFED_BYTES = 4;

/**
 * An accepted peer connection, ready to be passed to the transport. The socket is paused. `head` holds any bytes that
 * have already been read from it.
 */
export interface AuthenticatedPeer {
  readonly socket: Socket;
  readonly head?: Uint8Array;
  /** The name that the peer gave in the handshake, or `undefined` if the peer has proved nothing. */
  readonly node?: string;
}

export interface PeerAuthenticatorDeps {
  readonly node: string;
  readonly credentials: PeerCredentials;
  /** Reports a rejected connection. `peer` is the name that it claims, or else its address. */
  readonly refused: (peer: string, why: string) => void;
}

/** The default authentication settings: the node has no credentials, and accepts peers without a handshake. */
const NO_AUTHENTICATION: PeerAuthenticatorDeps = { node: '-', credentials: NO_CREDENTIALS, refused: () => {} };

export class PeerAuthenticator {
  /** The callback that receives authenticated transport connections. While it is unset, such connections are closed. */
  onPeer: ((peer: AuthenticatedPeer) => void) | undefined;
  /**
   * Maps a request line to a reply line, or to `undefined` to send no reply. `isByName` is false if the sender would
   * have accepted any node at this address. `hasProof` is false if it has used the method `none`.
   */
  onRequest:
    | ((
        from: string,
        question: string,
        isByName: boolean,
        hasProof: boolean,
      ) => string | undefined | Promise<string | undefined>)
    | undefined;
  readonly #deps: PeerAuthenticatorDeps;
  readonly #tls: TlsAcceptor | undefined;
  /** Connections that have not been passed on or closed yet, with their remote addresses, oldest first. */
  readonly #waiting = new Map<Socket, string>();
  /** TLS handshakes in the current second, by address. */
  readonly #handshakes = new Map<string, number>();
  #second = 0;

  constructor(deps: PeerAuthenticatorDeps = NO_AUTHENTICATION) {
    const { certificates } = deps.credentials;
    this.#deps = deps;
    this.#tls = certificates && new TlsAcceptor(certificates, 'yes', 'peers');
  }

  /** Whether a connection is being authenticated or answered. */
  get hasPending(): boolean {
    return this.#waiting.size > 0;
  }

  async enter(socket: Socket): Promise<void> {
    socket.on('error', () => socket.destroy());
    if (this.onPeer === undefined && this.onRequest === undefined) return void socket.destroy();
    if (this.#waiting.size >= MAX_PENDING) this.#evictOne();
    const address = socket.remoteAddress ?? '';
    const late = setTimeout(() => socket.destroy(), AUTH_TIMEOUT_MS);
    this.#waiting.set(socket, address);
    const admitted = await this.#examine(socket, address);
    clearTimeout(late);
    const isAwaited = this.#waiting.delete(socket);
    if (admitted !== undefined && isAwaited && this.onPeer !== undefined) this.onPeer(admitted);
    else socket.destroy();
  }

  close(): void {
    this.onPeer = undefined;
    this.onRequest = undefined;
    for (const socket of this.#waiting.keys()) socket.destroy();
  }

  /**
   * Makes room for a new connection. Among the connections still waiting here, finds the remote address that has the
   * most, and closes that address's oldest one.
   */
  #evictOne(): void {
    const groups = [...Map.groupBy(this.#waiting, ([, address]) => address).values()];
    const [socket] = groups.reduce((largest, group) => (group.length > largest.length ? group : largest))[0] as [
      Socket,
      string,
    ];
    this.#waiting.delete(socket);
    socket.destroy();
  }

  async #examine(socket: Socket, address: string): Promise<AuthenticatedPeer | undefined> {
    const { credentials, refused } = this.#deps;
    const head = await readUntil(socket, ({ length }) => length >= SNIFFED_BYTES);
    if (head === undefined) return undefined;
    if (MAGIC.startsWith(head.toString('latin1', 0, SNIFFED_BYTES))) return this.#handshake(socket, address, head);
    if (isTls(head) && this.#tls !== undefined) return this.#handshakeInTls(this.#tls, socket, address, head);
    if (!isTls(head) && credentials.methods.includes('none')) return { socket, head };
    refused(address, handshakeRefusalText('no-credentials'));
    return undefined;
  }

  async #handshakeInTls(
    tls: TlsAcceptor,
    plain: Socket,
    address: string,
    head: Buffer,
  ): Promise<AuthenticatedPeer | undefined> {
    if (!this.#hasHandshakeLeft(address)) return undefined;
    plain.unshift(head);
    const outcome = await tls.accept(plain);
    if ('problem' in outcome) {
      this.#deps.refused(address, outcome.problem);
      return undefined;
    }
    const certificate = outcome.socket.getPeerX509Certificate();
    return this.#handshake(outcome.socket, address, undefined, { node: certificate && nodeNameOf(certificate) });
  }

  #hasHandshakeLeft(address: string): boolean {
    const second = Math.floor(performance.now() / 1000);
    if (second !== this.#second) this.#handshakes.clear();
    this.#second = second;
    const count = (this.#handshakes.get(address) ?? 0) + 1;
    this.#handshakes.set(address, count);
    return count <= MAX_TLS_PER_SECOND;
  }

  async #handshake(
    socket: Socket,
    address: string,
    head: Buffer | undefined,
    certified?: HandshakeCredentials['certified'],
  ): Promise<AuthenticatedPeer | undefined> {
    const { node, credentials, refused } = this.#deps;
    const nonce = randomBytes(NONCE_BYTES).toString('hex');
    const side = { node, methods: credentials.methods, secrets: credentials.secrets?.value ?? [], nonce };
    const { password } = credentials;
    const handshake = new AcceptorHandshake({
      ...side,
      ...(certified && { certified }),
      passwordKeysFor: password && ((peer) => password.keysAcceptedFrom(peer)),
      needsPassword: password?.isRequiredOfAll,
    });
    for (let first = head; ; first = undefined) {
      const maxBytes = handshake.opening?.method === 'password' ? MAX_PASSWORD_PROOF_BYTES : MAX_HANDSHAKE_LINE_BYTES;
      const line = await readLine(socket, maxBytes, first);
      if (line === undefined) return undefined;
      const { say = '', end } = handshake.receive(line);
      const { method, purpose, from = address, to } = handshake.opening ?? {};
      if (end !== undefined && 'refusal' in end) {
        // A peer tries both `password` and `none`, so one refusal says nothing. Requests and frames report their own.
        if (method !== 'password' && end.refusal !== 'needs-password') refused(from, handshakeRefusalText(end.refusal));
        await sendLastLine(socket, say);
        return undefined;
      }
      socket.write(`${say}\n`);
      if (end === undefined) continue;
      if (method === 'password' && password !== undefined) password.wasProved = true;
      if (purpose === 'frames') return method === 'none' ? { socket } : { socket, node: end.peer };
      await this.#answer(socket, end.peer, to === node, method !== 'none');
      return undefined;
    }
  }

  async #answer(socket: Socket, from: string, isByName: boolean, hasProof: boolean): Promise<void> {
    const question = await readLine(socket, MAX_REQUEST_BYTES);
    const answer = question === undefined ? undefined : await this.onRequest?.(from, question, isByName, hasProof);
    if (answer !== undefined) await sendLastLine(socket, answer);
  }
}

/**
 * Detects a TLS handshake record. A plain connection cannot be mistaken for TLS: it starts with a frame length, and the
 * TLS header bytes would denote a length far greater than any valid first frame.
 */
function isTls(head: Buffer): boolean {
  return head[0] === 0x16 && head[1] === 0x03 && head[2] !== 0;
}

/** Sends a final line, and waits for the other side to close the connection. */
async function sendLastLine(socket: Socket, line: string): Promise<void> {
  socket.write(`${line}\n`);
  await readUntil(socket, ({ length }) => length > 0);
}
