/**
 * Listens on the peer port of a standalone node for a ring that expects a member there (`ring-call.ts`). A node that
 * has grown into a ring keeps its flags, and so starts as a standalone node again after a lost disk.
 */
import { manifestNumbers } from '@torc/storage/commit-log/names';
import { peerSettingsForOneMemberRing } from '../member-services.ts';
import type { NodeCredentials } from '../node-credentials.ts';
import { loadUsersReadOnly } from '../open-users.ts';
import { PeerPort } from '../ports/transport-tcp.ts';
import { errorCodeOf } from '../process/error-code.ts';
import type { NodeRuntime } from '../runtime.ts';
import type { ServeOptions } from '../server.ts';
import { parsePeerRequest } from './peer-requests.ts';
import { awaitRingCall, falseRingError, newRingRefusal, ringCallOf } from './ring-call.ts';

export interface StandaloneWatch {
  /** Frees the port. */
  close(): void;
}

/**
 * Resolves to `undefined` if no ring can expect this node, or if its peer port is taken. Rejects with a
 * `MembershipError` if a ring calls while the directory is still empty. A later call stops the node.
 */
export async function watchForRing(
  options: ServeOptions,
  credentials: NodeCredentials,
  runtime: NodeRuntime,
): Promise<StandaloneWatch | undefined> {
  const peering = options.port === 0 ? undefined : peerSettingsForOneMemberRing(options, options.port, credentials);
  if (peering === undefined || 'refused' in peering) return undefined;
  const { node, address } = peering;
  const { tlsPort, httpPort, metricsPort, sentinelPort } = options;
  if ([tlsPort, httpPort, metricsPort, sentinelPort].includes(address.peerPort)) return undefined;
  const isEmpty = manifestNumbers(runtime.ports.disk.list('')).length === 0;
  // A caller without credentials must not be able to stop an established store that needs a password.
  if (!isEmpty && credentials.peers.methods.includes('none') && loadUsersReadOnly(options).needsPassword)
    return undefined;
  const authentication = { node, credentials: credentials.peers, refused: () => {} };
  const port = new PeerPort({ host: address.bind, port: address.peerPort }, authentication);
  try {
    await port.bound;
  } catch (error) {
    if (errorCodeOf(error) === '') throw error;
    return undefined;
  }
  const early = isEmpty ? await awaitRingCall(port) : undefined;
  if (early !== undefined) {
    port.close();
    throw newRingRefusal(node, early);
  }
  port.authenticator.onRequest = (from, line, isByName) => {
    const call = ringCallOf(from, parsePeerRequest(line), isByName);
    if (call !== undefined) runtime.listener.stopped(falseRingError(node, call));
    return undefined;
  };
  return port;
}
