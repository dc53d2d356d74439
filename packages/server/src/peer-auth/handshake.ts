/**
 * The line-based handshake with which two nodes authenticate each other, before any frame or request. Each side sends a
 * proof that it knows a shared secret. This file performs no I/O. See `docs/internals/protocols/peer-auth.md`.
 *
 * 1. Each proof covers a fresh nonce from both sides, so it cannot be replayed.
 * 2. The connecting side sends its proof first, so an attacker who connects gets no material for guessing a secret.
 * 3. A proof includes the sender's role, so it cannot be reflected back to its sender.
 * 4. A node may have several secrets, and the two sides need only one in common. Secrets can therefore be rotated node
 *    by node.
 * 5. Any authenticated name is accepted, because a joining node is not a member yet. Membership is checked later.
 */
import { createHmac, timingSafeEqual } from 'node:crypto';

export const MAGIC = 'TORCAUTH';
/** Sent in the handshake in place of the expected node name, if the connecting side accepts any node. */
export const WILDCARD_NODE_NAME = '*';
export const NONCE_BYTES = 16;

/**
 * How two nodes authenticate each other. With `tls`, the handshake runs inside mutual TLS, which has already
 * authenticated both sides. `password` is like `secret`, with the keys of `ring-password.ts`.
 */
export type AuthMethod = 'tls' | 'secret' | 'password' | 'none';
export type PeerConnectionPurpose = 'frames' | 'question';

export interface HandshakeOpeningMessage {
  readonly purpose: PeerConnectionPurpose;
  readonly method: AuthMethod;
  readonly from: string;
  readonly to: string;
  /** The nonce, as a hexadecimal string. */
  readonly nonce: string;
}

const REFUSALS = {
  malformed: 'the handshake is malformed',
  'no-credentials': 'the nodes share no authentication method: compare peer-secret-file, tls-cluster and peer-auth',
  'wrong-secret':
    'the two nodes have no secret in common: compare their peer-secret-file settings and make sure that both files contain the same secret',
  'needs-password':
    'the ring has a password that the node outside it lacks: start that node with the current password of an administrator, in --requirepass-file or --aclfile, or give all nodes a --peer-secret-file',
  'wrong-certificate': 'a certificate does not match the name of the node that presented it',
  'another-node': 'the node listening at that address is not the expected one: check the addresses of the peers',
} as const;

export type RefusalReason = keyof typeof REFUSALS;

/**
 * What one side of the handshake does after receiving a line. `say` is the line to send back, if any. `end` is set if
 * the handshake is over, and holds its outcome. Otherwise the side waits for the next line.
 */
export interface HandshakeStep {
  readonly say?: string;
  readonly end?: { readonly peer: string } | { readonly refusal: RefusalReason };
}

export interface HandshakeCredentials {
  /** The shared secrets, or with the method `password` its keys. */
  readonly secrets: readonly string[];
  /**
   * Present only if the connection uses TLS. `node` is the node name in the remote side's verified certificate, or
   * `undefined` if the certificate names no node.
   */
  readonly certified?: { readonly node: string | undefined };
}

const OPENING =
  /^TORCAUTH 1 (frames|question) (tls|secret|password|none) ([\w.-]{1,64}) ([\w.-]{1,64}|\*) ([\da-f]{32})$/;
const CHALLENGE = /^CHALLENGE ([\da-f]{32})$/;
const PROOF = /^PROOF((?: [\da-f]{64})+)$/;
const WELCOME = /^WELCOME ([\w.-]{1,64})(?: ([\da-f]{64}))?$/;

/** The refusal of a wrong proof, for each method that has proofs. */
const WRONG_PROOF: Partial<Record<AuthMethod, RefusalReason>> = { secret: 'wrong-secret', password: 'needs-password' };

export function handshakeRefusalText(refusal: RefusalReason): string {
  return `${refusal}: ${REFUSALS[refusal]}`;
}

export class DialerHandshake {
  readonly #opening: HandshakeOpeningMessage;
  readonly #side: HandshakeCredentials;
  #challenge: string | undefined;

  constructor(opening: HandshakeOpeningMessage, side: HandshakeCredentials) {
    this.#opening = opening;
    this.#side = side;
  }

  get firstLine(): string {
    return openingLine(this.#opening);
  }

  receive(line: string): HandshakeStep {
    const { method, to } = this.#opening;
    const { secrets, certified } = this.#side;
    const refusal = /^REFUSED (\S+)$/.exec(line)?.[1];
    if (refusal !== undefined)
      return failed(Object.hasOwn(REFUSALS, refusal) ? (refusal as RefusalReason) : 'malformed');
    const wrongProof = WRONG_PROOF[method];
    if (wrongProof !== undefined && this.#challenge === undefined) {
      this.#challenge = CHALLENGE.exec(line)?.[1];
      if (this.#challenge === undefined) return failed('malformed');
      return { say: `PROOF ${secrets.map((secret) => this.#proof(secret, 'dialer')).join(' ')}` };
    }
    const [, peer, proof = ''] = WELCOME.exec(line) ?? [];
    if (peer === undefined) return failed('malformed');
    if (wrongProof !== undefined && !secrets.some((secret) => isSame(proof, this.#proof(secret, `acceptor ${peer}`)))) {
      return failed(wrongProof);
    }
    if (method === 'tls' && certified?.node !== peer) return failed('wrong-certificate');
    return to === WILDCARD_NODE_NAME || to === peer ? { end: { peer } } : failed('another-node');
  }

  #proof(secret: string, role: string): string {
    return proofOf(secret, role, this.#opening, this.#challenge ?? '');
  }
}

export interface AcceptorCredentials extends HandshakeCredentials {
  readonly node: string;
  readonly methods: readonly AuthMethod[];
  readonly nonce: string;
  /** Returns the keys of the method `password` for a node of this name. Without it, that method is refused. */
  readonly passwordKeysFor?: ((peer: string) => readonly string[]) | undefined;
  /** Whether the method `none` is refused although it is in `methods`. */
  readonly needsPassword?: boolean | undefined;
}

export class AcceptorHandshake {
  readonly #side: AcceptorCredentials;
  #opening: HandshakeOpeningMessage | undefined;

  constructor(side: AcceptorCredentials) {
    this.#side = side;
  }

  /**
   * The first handshake line from the connecting node, once it has been parsed. Its content may not have been
   * authenticated yet.
   */
  get opening(): HandshakeOpeningMessage | undefined {
    return this.#opening;
  }

  receive(line: string): HandshakeStep {
    return this.#opening === undefined ? this.#onOpening(line) : this.#onProof(this.#opening, line);
  }

  #onOpening(line: string): HandshakeStep {
    const { methods, certified, nonce: challenge, passwordKeysFor, needsPassword } = this.#side;
    const [, purpose, method, from = '', to = '', nonce] = OPENING.exec(line) ?? [];
    if (nonce === undefined) return refused('malformed');
    const opening = { purpose: purpose as PeerConnectionPurpose, method: method as AuthMethod, from, to, nonce };
    this.#opening = opening;
    const isAccepted = method === 'password' ? passwordKeysFor !== undefined : methods.includes(opening.method);
    if (!isAccepted || (method === 'tls') !== (certified !== undefined)) {
      return refused('no-credentials');
    }
    if (method === 'tls' && certified?.node !== from) return refused('wrong-certificate');
    if (method === 'none' && needsPassword === true) return refused('needs-password');
    return opening.method in WRONG_PROOF ? { say: `CHALLENGE ${challenge}` } : this.#welcome(opening, '');
  }

  #onProof(opening: HandshakeOpeningMessage, line: string): HandshakeStep {
    const { nonce, node, passwordKeysFor } = this.#side;
    const secrets = opening.method === 'password' ? (passwordKeysFor?.(opening.from) ?? []) : this.#side.secrets;
    const proofs = PROOF.exec(line)?.[1]?.trim().split(' ');
    if (proofs === undefined) return refused('malformed');
    // An expected proof is valid for this one attempt, so the timing of the lookup reveals nothing of use.
    const offered = new Set(proofs);
    const common = secrets.find((secret) => offered.has(proofOf(secret, 'dialer', opening, nonce)));
    if (common === undefined) return refused(WRONG_PROOF[opening.method] as RefusalReason);
    return this.#welcome(opening, ` ${proofOf(common, `acceptor ${node}`, opening, nonce)}`);
  }

  #welcome({ from, to }: HandshakeOpeningMessage, proof: string): HandshakeStep {
    const { node } = this.#side;
    if (to !== WILDCARD_NODE_NAME && to !== node) return refused('another-node');
    return { say: `WELCOME ${node}${proof}`, end: { peer: from } };
  }
}

function openingLine({ purpose, method, from, to, nonce }: HandshakeOpeningMessage): string {
  return `${MAGIC} 1 ${purpose} ${method} ${from} ${to} ${nonce}`;
}

function proofOf(secret: string, role: string, opening: HandshakeOpeningMessage, challenge: string): string {
  return createHmac('sha256', secret)
    .update(`${role}\n${openingLine(opening)}\n${challenge}`)
    .digest('hex');
}

function isSame(proof: string, expected: string): boolean {
  return proof.length === expected.length && timingSafeEqual(Buffer.from(proof), Buffer.from(expected));
}

function failed(refusal: RefusalReason): HandshakeStep {
  return { end: { refusal } };
}

function refused(refusal: RefusalReason): HandshakeStep {
  return { say: `REFUSED ${refusal}`, end: { refusal } };
}
