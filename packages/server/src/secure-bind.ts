/**
 * Secure by default: a node listens on a non-loopback address only if clients and peers must authenticate. Users can
 * lose their passwords later, so protected mode also applies to each connection (`ClientAuthenticator`).
 */
import { isLoopback } from './net/loopback.ts';
import { type UserSettings, loadUsersReadOnly } from './open-users.ts';
import { type PeerAuthOptions, peerAuthMethods } from './peer-auth/peer-credentials.ts';
import type { TlsOptions } from './tls/node-tls.ts';

export interface SecurityOptions extends TlsOptions, PeerAuthOptions, UserSettings {
  readonly dataDirectory: string;
  /** The listen address of the metrics server. Default: loopback. */
  readonly metricsHost?: string;
  /** Allows listening on non-loopback addresses without authentication. */
  readonly insecure?: boolean;
  /** Redis's `protected-mode no`: like `insecure`, but peers must still authenticate. */
  readonly allowsOpenClients?: boolean;
}

export interface NetworkExposure {
  readonly bind: readonly string[];
  readonly port: number;
  readonly isMember: boolean;
}

/** The node would be reachable without authentication. Each problem names the setting that fixes it. */
export class UnsafeBindError extends Error {
  override readonly name = 'UnsafeBindError';
  readonly problems: readonly string[];

  constructor(problems: readonly string[]) {
    super(problems.join('; '));
    this.problems = problems;
  }
}

/** Whether clients on other machines need a password. They do not if all client ports require a certificate. */
export function isProtectedMode(options: SecurityOptions, port: number): boolean {
  const { tlsPort, tlsAuthClients = 'yes' } = options;
  const needsCertificate = port !== 0 && tlsPort === port && tlsAuthClients === 'yes';
  return !needsCertificate && options.allowsOpenClients !== true && options.insecure !== true;
}

/** Throws an `UnsafeBindError` if the node would be reachable from other machines without authentication. */
export function requireSecureBind(options: SecurityOptions, exposure: NetworkExposure): void {
  if (options.insecure === true) return;
  const { metricsHost } = options;
  const { bind, port, isMember } = exposure;
  const open = bind.find((host) => !isLoopback(host));
  const seen = open ?? (metricsHost === undefined || isLoopback(metricsHost) ? undefined : metricsHost);
  const problems: string[] = [];
  if (seen !== undefined && isProtectedMode(options, port) && !loadUsersReadOnly(options).needsPassword) {
    problems.push(
      `other machines can reach ${seen}, and clients need no password: set --requirepass-file, or an --aclfile in which every user has a password, or --tls-port ${port || 'PORT'} with --tls-auth-clients yes`,
    );
  }
  if (open !== undefined && isMember && peerAuthMethods(options).includes('none')) {
    problems.push(
      `other machines can reach ${open}, and peers are not authenticated: set --peer-secret-file or --tls-cluster, without --peer-auth optional`,
    );
  }
  if (problems.length > 0)
    throw new UnsafeBindError([...problems, 'on an isolated test network, use --insecure to skip this check']);
}
