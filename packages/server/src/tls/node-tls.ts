/** Loads a node's certificates from its TLS settings, and logs certificate events. */
import { createSecureContext, DEFAULT_CIPHERS } from 'node:tls';
import type { NodeLog } from '../log/node-log.ts';
import { LogThrottle } from '../log/log-throttle.ts';
import { fallbackOnSystemError } from '../process/error-code.ts';
import { CredentialError } from '../process/credential-files.ts';
import { type Certificates, loadCertificates } from './certificates.ts';
import { daysLeft, EXPIRY_WARNING_DAYS } from './expiry.ts';
import { haveCommonAuthority } from './lockout.ts';
import type { ClientAuthMode, TlsAlgorithms } from './tls-acceptor.ts';

/** A node's TLS settings, named after the corresponding Redis options. */
export interface TlsOptions {
  /** The port for TLS clients; 0 picks a free port. If it equals the normal client port, that port accepts only TLS. */
  readonly tlsPort?: number;
  readonly tlsCertFile?: string;
  readonly tlsKeyFile?: string;
  readonly tlsCaCertFile?: string;
  /** Mutual TLS between members, with the node's certificate. */
  readonly tlsCluster?: boolean;
  /** The CAs for peer certificates. Default: `tlsCaCertFile`. */
  readonly tlsClusterCaCertFile?: string;
  /** Whether clients must present a certificate. Default: `yes`. */
  readonly tlsAuthClients?: ClientAuthMode;
  /** The protocol versions for clients. Default: 1.2 and 1.3. */
  readonly tlsVersions?: Pick<TlsAlgorithms, 'minVersion' | 'maxVersion'>;
  /** OpenSSL's cipher lists for clients, for TLS 1.2 and for TLS 1.3. Default: those of Node.js. */
  readonly tlsCiphers?: string;
  readonly tlsCipherSuites?: string;
}

export interface ClientTlsSettings {
  /** The port for TLS clients; 0 picks a free port. If it equals the normal client port, that port accepts only TLS. */
  readonly port: number;
  readonly certificates: Certificates;
  readonly authClients: ClientAuthMode;
  readonly algorithms?: TlsAlgorithms;
  readonly failed: (client: string, why: string) => void;
}

/**
 * Returns `undefined` if no certificate is configured. `node` is the member name that it must have. Throws a
 * `CredentialError`.
 */
export function loadNodeCertificates(options: TlsOptions, node?: string): Certificates | undefined {
  const { tlsCertFile: certFile, tlsKeyFile: keyFile, tlsCaCertFile: caFile } = options;
  if (certFile === undefined || keyFile === undefined) return undefined;
  const peerCaFile = options.tlsCluster === true ? (options.tlsClusterCaCertFile ?? caFile) : undefined;
  return loadCertificates({ certFile, keyFile, caFile, peerCaFile }, node);
}

/** Returns `undefined` if there is no TLS port for clients. */
export function clientTlsSettings(
  options: TlsOptions,
  certificates: Certificates | undefined,
  log: NodeLog,
): ClientTlsSettings | undefined {
  const { tlsPort: port, tlsAuthClients: authClients = 'yes' } = options;
  if (port === undefined) return undefined;
  if (certificates === undefined) throw new CredentialError('--tls-port needs --tls-cert-file and --tls-key-file');
  const throttle = new LogThrottle(() => performance.now());
  const failed = (client: string, why: string): void =>
    throttle.emit((untold) => log.emit('handshake-failed', { client, why, untold }));
  return {
    port,
    certificates,
    authClients,
    algorithms: { ...options.tlsVersions, ciphers: cipherList(options) },
    failed,
  };
}

/** Whether each list that is given selects at least one cipher. */
export function hasUsableCiphers(options: TlsOptions): boolean {
  return fallbackOnSystemError(undefined, () => createSecureContext({ ciphers: cipherList(options) })) !== undefined;
}

/** Joins both lists into the single string that Node.js expects. It recognizes TLS 1.3 suites by the prefix `TLS_`. */
function cipherList({ tlsCiphers, tlsCipherSuites }: TlsOptions): string {
  const defaults = DEFAULT_CIPHERS.split(':');
  return [
    tlsCipherSuites ?? defaults.filter((name) => name.startsWith('TLS_')),
    tlsCiphers ?? defaults.filter((name) => !name.startsWith('TLS_')),
  ]
    .flat()
    .join(':');
}

/** Reloads the files when they change, until `certificates` is closed. */
export function watchCertificates(certificates: Certificates, { tlsPort }: TlsOptions, log: NodeLog): void {
  const report = (): void => {
    const { certificateDays, authorityDays } = daysLeft(certificates.value, Date.now());
    const days = Math.min(certificateDays, authorityDays ?? Infinity);
    log.emit('certificates-read', { certificateDays, authorityDays });
    if (days < EXPIRY_WARNING_DAYS) log.emit('certificates-end', { days });
    const { clientAuthorities, peerAuthorities } = certificates.value;
    if (tlsPort !== undefined && haveCommonAuthority(clientAuthorities, peerAuthorities))
      log.emit('authority-shared', {});
  };
  report();
  certificates.watch({
    reloaded: report,
    failed: (problem) => log.emit('reload-failed', { problem }),
  });
}
