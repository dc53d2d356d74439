/**
 * Checks whether reloading changed certificate files would lock out clients or peers. Such a reload is rejected, and is
 * retried each time the files are polled. A certificate that is not valid yet is therefore loaded once it becomes
 * valid.
 *
 * A problem that the currently loaded files also have does not block the reload. For example, a node with an expired
 * certificate can still load a new CA.
 */
import type { X509Certificate } from 'node:crypto';

/** The certificates in a node's files. */
export interface CertificateChainAndCas {
  /** The certificate chain, starting with the node's own certificate. */
  readonly chain: readonly X509Certificate[];
  readonly clientAuthorities: readonly X509Certificate[];
  /** The CAs trusted for peer certificates. Empty unless peers use TLS. */
  readonly peerAuthorities: readonly X509Certificate[];
}

export interface CertificateFileNames {
  readonly certFile: string;
  readonly caFile?: string | undefined;
  readonly peerCaFile?: string | undefined;
}

export const SERVER_AUTH_OID = '1.3.6.1.5.5.7.3.1';

/**
 * Checks whether switching from the `current` certificates to `next` would lock out clients or peers. Returns a
 * description of the problem, or `undefined` if the switch is safe.
 */
export function checkCertificateReloadForLockout(
  next: CertificateChainAndCas,
  current: CertificateChainAndCas,
  files: CertificateFileNames,
  nowMs: number,
): string | undefined {
  const known = faultsOf(current, files, nowMs);
  const fault = faultsOf(next, files, nowMs).find((one) => !known.includes(one));
  if (fault !== undefined) return fault;
  if (next.peerAuthorities.length === 0 || haveCommonAuthority(next.peerAuthorities, current.peerAuthorities)) {
    return undefined;
  }
  return `${files.peerCaFile} contains none of the current CA certificates, so peers would be rejected: append the new CA certificate to the current ones instead of replacing them, or restart the node`;
}

/** Whether the lists share a key, or a CA in one list has signed a CA in the other. */
export function haveCommonAuthority(some: readonly X509Certificate[], others: readonly X509Certificate[]): boolean {
  return some.some((one) => others.some((other) => vouchesFor(one, other) || vouchesFor(other, one)));
}

function faultsOf(
  set: CertificateChainAndCas,
  { certFile, caFile, peerCaFile }: CertificateFileNames,
  nowMs: number,
): string[] {
  const { chain, clientAuthorities, peerAuthorities } = set;
  const hasExpired = ({ validTo }: X509Certificate): boolean => Date.parse(validTo) < nowMs;
  const isEarly = ({ validFrom }: X509Certificate): boolean => Date.parse(validFrom) > nowMs;
  const isValid = (one: X509Certificate): boolean => !hasExpired(one) && !isEarly(one);
  const isTrustedByPeers = peerAuthorities.some((one) => isValid(one) && chain.some((own) => vouchesFor(one, own)));
  // `keyUsage` is undefined if the certificate has no extended key usage extension. Such a certificate is valid for any
  // use, including as a server certificate.
  const usages = (chain[0]?.keyUsage as readonly string[] | undefined) ?? [SERVER_AUTH_OID];
  const faults: string[] = [];
  if (chain.some(hasExpired)) faults.push(`${certFile} contains a certificate that has expired: renew it`);
  if (chain.some(isEarly)) faults.push(`${certFile} contains a certificate that is not valid yet: check the clock`);
  if (!usages.includes(SERVER_AUTH_OID)) faults.push(`${certFile} is not a server certificate`);
  if (clientAuthorities.length > 0 && !clientAuthorities.some(isValid)) {
    faults.push(`${caFile} contains no currently valid CA certificate`);
  }
  if (peerAuthorities.length > 0 && !isTrustedByPeers) {
    faults.push(
      `${certFile} is not signed by a valid CA in ${peerCaFile}, so peers would reject it: add its CA certificate on all nodes first`,
    );
  }
  return faults;
}

function vouchesFor({ publicKey }: X509Certificate, certificate: X509Certificate): boolean {
  return certificate.publicKey.equals(publicKey) || certificate.verify(publicKey);
}
