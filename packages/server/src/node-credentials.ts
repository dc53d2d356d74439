/** A node's certificates and peer secrets. After `watch`, changed files are reloaded and the reloads are logged. */
import type { NodeLog } from './log/node-log.ts';
import { type PeerAuthOptions, loadPeerCredentials, type PeerCredentials } from './peer-auth/peer-credentials.ts';
import { RingPassword } from './peer-auth/ring-password.ts';
import type { Certificates } from './tls/certificates.ts';
import { loadNodeCertificates, type TlsOptions, watchCertificates } from './tls/node-tls.ts';

export class NodeCredentials {
  readonly certificates: Certificates | undefined;
  readonly peers: PeerCredentials;
  readonly password: RingPassword = new RingPassword();
  readonly #options: TlsOptions;

  /**
   * Loads the certificates and peer secrets. `node` is the member name, if the node is in a ring. Throws a
   * `CredentialError` if they are unusable.
   */
  constructor(options: TlsOptions & PeerAuthOptions, node: string | undefined) {
    this.#options = options;
    this.certificates = loadNodeCertificates(options, options.tlsCluster === true ? node : undefined);
    const peers = loadPeerCredentials(options, this.certificates);
    this.peers = peers.methods.includes('none') ? { ...peers, password: this.password } : peers;
  }

  watch(log: NodeLog): void {
    const { secrets, methods } = this.peers;
    if (this.certificates !== undefined) watchCertificates(this.certificates, this.#options, log);
    if (methods.length > 1 && methods.includes('none')) log.emit('peer-auth-optional', {});
    secrets?.watch({
      reloaded: () => log.emit('secrets-read', { secrets: secrets.value.length }),
      failed: (problem) => log.emit('reload-failed', { problem }),
    });
  }

  close(): void {
    this.certificates?.close();
    this.peers.secrets?.close();
  }
}
