/** Whether a start's credentials can be used, and protect what it would listen on. */
import { DamageError } from '@torc/base/errors';
import { formingHost, ownAddress } from '@torc/server/join/own-address';
import { PeerListError } from '@torc/server/join/peer-list';
import { ownPlace } from '@torc/server/join/peering';
import { NodeCredentials } from '@torc/server/node-credentials';
import { CredentialError } from '@torc/server/process/credential-files';
import { requireProtection, UnsafeBindError } from '@torc/server/protection';
import type { ServeOptions } from '@torc/server/server';
import type { Forming } from './forming.ts';
import { SettingsError } from './settings-error.ts';

/** Throws a `SettingsError` that says what to set. */
export function requireExposable(options: ServeOptions, forming: Forming | undefined): void {
  const { peering, tlsCluster, host, bind = [host], port } = options;
  const node = peering?.node ?? forming?.own.node;
  if (tlsCluster === true && forming !== undefined && node === undefined) {
    throw new SettingsError(['--tls-cluster needs --node, with the name that is in the certificate']);
  }
  try {
    new NodeCredentials(options, node).close();
    const usual = forming && { host: formingHost(options), respPort: port, peerPort: 0 };
    const own = peering ? ownPlace(peering, options) : usual && ownAddress(options, usual);
    requireProtection(options, { bind, port, ...own, isMember: own !== undefined });
  } catch (error) {
    if (error instanceof UnsafeBindError) throw new SettingsError(error.problems);
    if (error instanceof CredentialError || error instanceof PeerListError) throw new SettingsError([error.message]);
    // A damaged file of users is reported by the start, with its cure.
    if (!(error instanceof DamageError)) throw error;
  }
}
