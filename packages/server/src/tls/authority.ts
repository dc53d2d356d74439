/**
 * A minimal certificate authority, for teams without one. Keys use the curve P-256, which every client library
 * supports. Only `torc cert` loads this file and its X.509 library.
 */
import { KeyObject, randomBytes, webcrypto } from 'node:crypto';
import { isIP } from 'node:net';
// The X.509 library needs this polyfill, and fails to load without it.
import 'reflect-metadata';
import * as x509 from '@peculiar/x509';

/** A certificate and its private key, in PEM format. */
export interface KeyPair {
  readonly cert: string;
  readonly key: string;
}

export interface CertificateRequest {
  /** A node certificate is valid for server and client use, a client certificate only for client use. */
  readonly role: 'node' | 'client';
  readonly name: string;
  /** The names and addresses by which clients reach a node. */
  readonly hosts: readonly string[];
  readonly endsMs: number;
}

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };

/** Certificates are backdated by this much, for hosts whose clocks are behind. */
const BACKDATED_MS = 3_600_000;

export async function createAuthority(endsMs: number): Promise<KeyPair> {
  const keys = await newKeys();
  const cert = await x509.X509CertificateGenerator.createSelfSigned({
    // Give each CA a unique name, because the certificates of the old and the new CA are kept in the same file while
    // the CA is being rotated.
    name: [{ CN: [`Torc authority ${randomBytes(4).toString('hex')}`] }],
    keys,
    ...validityOf(endsMs),
    signingAlgorithm: ALGORITHM,
    extensions: [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign, true),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  return pairOf(cert, keys);
}

/** Creates a key pair and a certificate signed by the CA `authority`. The CA's key must use the curve P-256. */
export async function issueCertificate(
  authority: KeyPair,
  { role, name, hosts, endsMs }: CertificateRequest,
): Promise<KeyPair> {
  const issuer = new x509.X509Certificate(authority.cert);
  const issuerKey = x509.PemConverter.decodeFirst(authority.key);
  const keys = await newKeys();
  const { serverAuth, clientAuth } = x509.ExtendedKeyUsage;
  const names = hosts.map((value) => ({ type: isIP(value) ? ('ip' as const) : ('dns' as const), value }));
  const issuerId = issuer.getExtension(x509.SubjectKeyIdentifierExtension)?.keyId;
  const cert = await x509.X509CertificateGenerator.create({
    subject: [{ CN: [name] }],
    issuer: issuer.subjectName,
    publicKey: keys.publicKey,
    signingKey: await webcrypto.subtle.importKey('pkcs8', issuerKey, ALGORITHM, false, ['sign']),
    ...validityOf(endsMs),
    signingAlgorithm: ALGORITHM,
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension(role === 'node' ? [serverAuth, clientAuth] : [clientAuth]),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
      ...(issuerId === undefined ? [] : [new x509.AuthorityKeyIdentifierExtension(issuerId)]),
      ...(names.length === 0 ? [] : [new x509.SubjectAlternativeNameExtension(names)]),
    ],
  });
  return pairOf(cert, keys);
}

function newKeys(): Promise<webcrypto.CryptoKeyPair> {
  return webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify']);
}

function validityOf(endsMs: number): {
  readonly serialNumber: string;
  readonly notBefore: Date;
  readonly notAfter: Date;
} {
  return {
    // The fixed first byte (0x40) keeps the serial number positive and of constant length.
    serialNumber: `40${randomBytes(15).toString('hex')}`,
    notBefore: new Date(Math.min(Date.now(), endsMs) - BACKDATED_MS),
    notAfter: new Date(endsMs),
  };
}

function pairOf(cert: x509.X509Certificate, { privateKey }: webcrypto.CryptoKeyPair): KeyPair {
  const key = KeyObject.from(privateKey).export({ type: 'pkcs8', format: 'pem' });
  return { cert: `${cert.toString('pem').trimEnd()}\n`, key };
}
