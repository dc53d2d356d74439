/**
 * Lets a ring that expects a member at this address reach a standalone node (`ring-call.ts`). A node that has grown
 * into a ring keeps its flags, and so starts as a standalone node again after a lost disk.
 *
 * The peer port belongs to other programs, except for a moment before a new store is created, and after a ring's
 * notice on the client port. Anyone can send a notice, so only the call that follows can stop the node.
 */
import { RingCallPolicy } from '@torc/ring/membership/ring-call-policy';
import { manifestNumbers } from '@torc/storage/commit-log/names';
import { peerSettingsForOneMemberRing } from '../member-services.ts';
import type { NodeCredentials } from '../node-credentials.ts';
import { PeerPort } from '../ports/transport-tcp.ts';
import { errorCodeOf } from '../process/error-code.ts';
import type { NodeRuntime } from '../runtime.ts';
import type { ServeOptions } from '../server.ts';
import type { OwnAddress } from '../settings/own-address.ts';
import { parsePeerRequest } from './peer-requests.ts';
import { awaitRingCall, falseRingError, newRingRefusal, ringCallOf, ringNoticeSender } from './ring-call.ts';

/** How long the peer port stays open after a notice. */
const OPEN_MS = 3000;

interface StandaloneWatchDeps {
  readonly node: string;
  readonly address: OwnAddress;
  readonly options: ServeOptions;
  readonly credentials: NodeCredentials;
  readonly runtime: NodeRuntime;
}

/**
 * Resolves to `undefined` if no ring can expect this node. Rejects with a `MembershipError` if a ring calls while the
 * directory is still empty.
 */
export async function watchForRing(
  options: ServeOptions,
  credentials: NodeCredentials,
  runtime: NodeRuntime,
): Promise<StandaloneWatch | undefined> {
  const peering = options.port === 0 ? undefined : peerSettingsForOneMemberRing(options, options.port, credentials);
  if (peering === undefined || 'refused' in peering) return undefined;
  const watch = new StandaloneWatch({ ...peering, options, credentials, runtime });
  await watch.begin();
  return watch;
}

export class StandaloneWatch {
  readonly #deps: StandaloneWatchDeps;
  readonly #policy: RingCallPolicy;
  #createdAtMs: number | undefined;
  #port: PeerPort | undefined;
  #isListening = false;
  #timer: NodeJS.Timeout | undefined;
  #hasLogged = false;
  #isClosed = false;

  constructor(deps: StandaloneWatchDeps) {
    this.#deps = deps;
    this.#policy = new RingCallPolicy(deps.runtime.ports.probe);
  }

  async begin(): Promise<void> {
    const { node, runtime } = this.#deps;
    if (manifestNumbers(runtime.ports.disk.list('')).length > 0) return;
    this.#createdAtMs = performance.now();
    const port = await this.#bind();
    const call = port && (await awaitRingCall(port));
    port?.close();
    if (call !== undefined) throw newRingRefusal(node, call);
  }

  /** See `ClientPortOptions.onFirstBytes`. A TLS port cannot read a notice, so any plain text counts as one there. */
  readonly onFirstBytes = (bytes: Uint8Array | undefined): void => {
    if (this.#isClosed) return;
    const peer = bytes && ringNoticeSender(bytes, this.#deps.node);
    if (bytes !== undefined && peer === undefined) return;
    if (peer !== undefined && !this.#hasLogged) {
      this.#hasLogged = true;
      this.#deps.runtime.log.emit('expected-by-other-ring', { peer });
    }
    if (!this.#isListening && this.#stops()) void this.#listen();
  };

  /** Frees the peer port for good. */
  close(): void {
    this.#isClosed = true;
    this.#stopListening();
  }

  async #listen(): Promise<void> {
    const { node, runtime } = this.#deps;
    this.#isListening = true;
    this.#port = await this.#bind();
    if (this.#port === undefined || this.#isClosed) return this.#stopListening();
    this.#timer = setTimeout(() => this.#stopListening(), OPEN_MS);
    this.#port.authenticator.onRequest = (from, line, isByName) => {
      const call = ringCallOf(from, parsePeerRequest(line), isByName);
      if (call === undefined || !this.#stops()) return undefined;
      this.close();
      runtime.listener.stopped(falseRingError(node, call));
      return undefined;
    };
  }

  #stopListening(): void {
    clearTimeout(this.#timer);
    this.#port?.close();
    this.#port = undefined;
    this.#isListening = false;
  }

  #stops(): boolean {
    const ageMs = this.#createdAtMs === undefined ? undefined : performance.now() - this.#createdAtMs;
    const isAuthenticated = !this.#deps.credentials.peers.methods.includes('none');
    return this.#policy.stops({ ageMs, trustsCaller: isAuthenticated || this.#mayAnyoneShutDown() });
  }

  #mayAnyoneShutDown(): boolean {
    const { port, tlsPort, tlsAuthClients = 'yes', disabledCommands = [] } = this.#deps.options;
    const { users } = this.#deps.credentials.password;
    if (users === undefined || (tlsPort === port && tlsAuthClients === 'yes')) return false;
    if (disabledCommands.some((name) => name.toLowerCase() === 'shutdown')) return false;
    const { user, rights } = users.default;
    return user.isOn && user.isNopass && rights.allows('shutdown');
  }

  /** Resolves to `undefined` if the port is taken. */
  async #bind(): Promise<PeerPort | undefined> {
    const { node, address, credentials } = this.#deps;
    const authentication = { node, credentials: credentials.peers, refused: () => {} };
    const port = new PeerPort({ host: address.bind, port: address.peerPort }, authentication);
    try {
      await port.bound;
      return port;
    } catch (error) {
      if (errorCodeOf(error) === '') throw error;
      return undefined;
    }
  }
}
