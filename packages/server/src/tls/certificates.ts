/** A node's certificate, its key and the authorities that it trusts, from PEM files that may change while it runs. */
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { createSecureContext, type SecureContext } from 'node:tls';
import { CredentialError, CredentialFiles } from '../process/credential-files.ts';

export interface CertificatePaths {
  readonly certFile: string;
  readonly keyFile: string;
  /** Without it no certificate of another side is accepted. */
  readonly caFile?: string;
}

export interface LoadedCertificates {
  readonly pem: { readonly cert: string; readonly key: string; readonly ca: string[] };
  /** For connections that this node opens. */
  readonly context: SecureContext;
  readonly own: X509Certificate;
  /** ms since 1970: when the first certificate of the own chain ends. */
  readonly expiresMs: number;
  /** The same for the authority that signed it, or else for the trusted one that ends last. */
  readonly authorityExpiresMs: number | undefined;
}

export type Certificates = CredentialFiles<LoadedCertificates>;

const CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;
const SERVER_AUTH = '1.3.6.1.5.5.7.3.1';
const CLIENT_AUTH = '1.3.6.1.5.5.7.3.2';

/** `node`: the certificate has to be that of this member. Throws a `CredentialError`. */
export function loadCertificates({ certFile, keyFile, caFile }: CertificatePaths, node?: string): Certificates {
  const paths = [certFile, keyFile, ...(caFile === undefined ? [] : [caFile])];
  return new CredentialFiles(paths, ([certText = '', key = '', caText = '']) => {
    const chain = certificatesIn(certFile, certText);
    const own = chain[0] as X509Certificate;
    if (!own.checkPrivateKey(privateKeyIn(keyFile, key))) {
      throw new CredentialError(`${keyFile} is not the key of the first certificate in ${certFile}`);
    }
    if (node !== undefined && nodeNameOf(own) !== node) {
      throw new CredentialError(
        `${certFile} is not a certificate of node ${node}: that has the common name ${node}, and is for both servers and clients. torc cert node ${node} makes one`,
      );
    }
    const authorities = caFile === undefined ? [] : certificatesIn(caFile, caText);
    const issuers = authorities.filter((one) => chain.at(-1)?.verify(one.publicKey));
    const ends = (issuers.length > 0 ? issuers : authorities).map(endOf);
    // An empty list trusts nobody; no list would trust every public authority.
    const pem = { cert: chain.map(String).join(''), key, ca: authorities.map(String) };
    const authorityExpiresMs = ends.length > 0 ? Math.max(...ends) : undefined;
    return {
      pem,
      context: contextOf(certFile, pem),
      own,
      expiresMs: Math.min(...chain.map(endOf)),
      authorityExpiresMs,
    };
  });
}

/**
 * The node that a certificate names: its common name, if it is made out for both ends of a connection. So a client's
 * certificate from the same authority never passes for a node's, whatever its name.
 */
export function nodeNameOf({ subject, keyUsage }: X509Certificate): string | undefined {
  // The runtime leaves both fields out where a certificate lacks them, whatever its types say.
  const usages = (keyUsage as readonly string[] | undefined) ?? [];
  const names = ((subject as string | undefined) ?? '').split('\n').filter((line) => line.startsWith('CN='));
  const isForNodes = usages.includes(SERVER_AUTH) && usages.includes(CLIENT_AUTH);
  return isForNodes && names.length === 1 ? names[0]?.slice('CN='.length) : undefined;
}

/** At least one. Throws a `CredentialError`. */
export function certificatesIn(path: string, text: string): X509Certificate[] {
  const blocks = text.match(CERTIFICATE) ?? [];
  if (blocks.length === 0) {
    throw new CredentialError(
      `${path} holds no certificate in PEM, which begins with -----BEGIN CERTIFICATE-----; openssl x509 -inform der converts a binary one`,
    );
  }
  try {
    if (blocks.length === text.split('BEGIN CERTIFICATE-').length - 1) {
      return blocks.map((block) => new X509Certificate(block.replaceAll(/\s*\n\s*/g, '\n')));
    }
  } catch {
    // OpenSSL's message names its own parser, and helps nobody.
  }
  throw new CredentialError(`${path} holds a damaged certificate: copy the file again`);
}

/** Throws a `CredentialError`. */
export function privateKeyIn(path: string, text: string): KeyObject {
  if (/BEGIN ENCRYPTED|Proc-Type: 4,ENCRYPTED/.test(text)) {
    throw new CredentialError(`${path} is locked with a passphrase: openssl pkey -in ${path} prints it without one`);
  }
  try {
    return createPrivateKey(text);
  } catch {
    throw new CredentialError(`${path} holds no private key in PEM, which begins with -----BEGIN PRIVATE KEY-----`);
  }
}

function contextOf(path: string, pem: LoadedCertificates['pem']): SecureContext {
  try {
    return createSecureContext({ ...pem, minVersion: 'TLSv1.3' });
  } catch (error) {
    throw new CredentialError(`${path} cannot be used for TLS: ${(error as Error).message}`);
  }
}

function endOf({ validTo }: X509Certificate): number {
  return Date.parse(validTo);
}
