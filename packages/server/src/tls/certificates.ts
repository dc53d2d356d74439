/** Loads a node's certificate, key and trusted CAs from PEM files, which may change while the node runs. */
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { createSecureContext, type SecureContext } from 'node:tls';
import { CredentialError, CredentialFiles } from '../process/credential-files.ts';
import { type CertificateChainAndCas, checkCertificateReloadForLockout, SERVER_AUTH_OID } from './lockout.ts';

export interface CertificatePaths {
  readonly certFile: string;
  readonly keyFile: string;
  /** The CAs for client certificates. If omitted, no client certificate is accepted. */
  readonly caFile?: string | undefined;
  /** The CAs for peer certificates, if peers use TLS. */
  readonly peerCaFile?: string | undefined;
}

/** The kind of remote party. Each kind has its own trusted CAs. */
export type ClientsOrPeers = 'clients' | 'peers';

interface Pem {
  readonly cert: string;
  readonly key: string;
  readonly ca: string[];
}

export interface LoadedCertificates extends CertificateChainAndCas {
  readonly pem: Readonly<Record<ClientsOrPeers, Pem>>;
  /** The TLS context for outgoing peer connections. */
  readonly context: SecureContext;
  readonly own: X509Certificate;
  /** The earliest expiry in the node's certificate chain, in ms since 1970. */
  readonly expiresMs: number;
  /**
   * When the CA that signed the node's certificate expires. If that CA is not in the CA file, the latest expiry among
   * the trusted CAs is used. With separate CA files for clients and peers, this is the earlier of the two results.
   */
  readonly authorityExpiresMs: number | undefined;
}

export type Certificates = CredentialFiles<LoadedCertificates>;

const CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;
const CLIENT_AUTH = '1.3.6.1.5.5.7.3.2';

/** If `node` is given, the certificate must be issued to that member. Throws a `CredentialError`. */
export function loadCertificates(paths: CertificatePaths, node?: string): Certificates {
  const { certFile, keyFile, caFile, peerCaFile } = paths;
  const files = [...new Set([certFile, keyFile, caFile, peerCaFile])].filter((path) => path !== undefined);
  return new CredentialFiles<LoadedCertificates>(files, (texts, current) => {
    // On a reload, the new certificate must be issued to the same node name as before. A standalone node has no member
    // name. If such a node uses TLS for peers, the expected name is taken from its current certificate.
    const name = node ?? (current && peerCaFile !== undefined ? nodeNameOf(current.own) : undefined);
    const loaded = parseCertificates(paths, (path) => texts[files.indexOf(path)] ?? '', name);
    const lockout = current && checkCertificateReloadForLockout(loaded, current, paths, Date.now());
    if (lockout !== undefined) throw new CredentialError(lockout);
    return loaded;
  });
}

function parseCertificates(
  { certFile, keyFile, caFile, peerCaFile }: CertificatePaths,
  textOf: (path: string) => string,
  node: string | undefined,
): LoadedCertificates {
  const key = textOf(keyFile);
  const chain = parsePemCertificates(certFile, textOf(certFile));
  const own = chain[0] as X509Certificate;
  if (!own.checkPrivateKey(parsePemPrivateKey(keyFile, key))) {
    throw new CredentialError(`${keyFile} is not the key of the first certificate in ${certFile}`);
  }
  if (node !== undefined && nodeNameOf(own) !== node) {
    throw new CredentialError(
      `${certFile} is not a certificate for node ${node}: it needs the common name ${node} and both server and client key usages. Create one with torc cert node ${node}`,
    );
  }
  const clientAuthorities = caFile === undefined ? [] : parsePemCertificates(caFile, textOf(caFile));
  const peerAuthorities = peerCaFile === undefined ? [] : parsePemCertificates(peerCaFile, textOf(peerCaFile));
  const ends = [clientAuthorities, peerAuthorities]
    .filter((authorities) => authorities.length > 0)
    .map((authorities) => {
      const issuers = authorities.filter((one) => chain.at(-1)?.verify(one.publicKey));
      return Math.max(...(issuers.length > 0 ? issuers : authorities).map(endOf));
    });
  const cert = chain.map(String).join('');
  // Always pass the list of CAs (`ca`), even if it is empty. With an empty list Node.js trusts no CA, but without a
  // list it trusts all public CAs.
  const pem = {
    clients: { cert, key, ca: clientAuthorities.map(String) },
    peers: { cert, key, ca: peerAuthorities.map(String) },
  };
  return {
    chain,
    clientAuthorities,
    peerAuthorities,
    pem,
    context: contextOf(certFile, pem.peers),
    own,
    expiresMs: Math.min(...chain.map(endOf)),
    authorityExpiresMs: ends.length > 0 ? Math.min(...ends) : undefined,
  };
}

/**
 * Returns the node name in a certificate, which is its common name. Returns `undefined` unless the certificate is valid
 * for both server and client use. A client-only certificate is therefore never accepted as a node's, even if the same
 * CA signed it.
 */
export function nodeNameOf({ subject, keyUsage }: X509Certificate): string | undefined {
  // Despite their declared types, both fields are undefined if the certificate lacks them.
  const usages = (keyUsage as readonly string[] | undefined) ?? [];
  const names = ((subject as string | undefined) ?? '').split('\n').filter((line) => line.startsWith('CN='));
  const isForNodes = usages.includes(SERVER_AUTH_OID) && usages.includes(CLIENT_AUTH);
  return isForNodes && names.length === 1 ? names[0]?.slice('CN='.length) : undefined;
}

/** Returns at least one certificate. Throws a `CredentialError`. */
export function parsePemCertificates(path: string, text: string): X509Certificate[] {
  const blocks = text.match(CERTIFICATE) ?? [];
  if (blocks.length === 0) {
    throw new CredentialError(
      `${path} contains no PEM certificate (-----BEGIN CERTIFICATE-----); convert a binary certificate with openssl x509 -inform der`,
    );
  }
  try {
    if (blocks.length === text.split('BEGIN CERTIFICATE-').length - 1) {
      return blocks.map((block) => new X509Certificate(block.replaceAll(/\s*\n\s*/g, '\n')));
    }
  } catch {
    // OpenSSL's message is about its parser internals, so it is replaced with the one below.
  }
  throw new CredentialError(`${path} contains a damaged certificate: copy the file again`);
}

/** Parses a PEM private key. Throws a `CredentialError` if the key is invalid or protected by a passphrase. */
export function parsePemPrivateKey(path: string, text: string): KeyObject {
  if (/BEGIN ENCRYPTED|Proc-Type: 4,ENCRYPTED/.test(text)) {
    throw new CredentialError(
      `${path} is protected by a passphrase: remove the passphrase with openssl pkey -in ${path}`,
    );
  }
  try {
    return createPrivateKey(text);
  } catch {
    throw new CredentialError(`${path} contains no PEM private key (-----BEGIN PRIVATE KEY-----)`);
  }
}

function contextOf(path: string, pem: Pem): SecureContext {
  try {
    return createSecureContext({ ...pem, minVersion: 'TLSv1.3' });
  } catch (error) {
    throw new CredentialError(`${path} cannot be used for TLS: ${(error as Error).message}`);
  }
}

function endOf({ validTo }: X509Certificate): number {
  return Date.parse(validTo);
}
