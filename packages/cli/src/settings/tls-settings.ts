/** The TLS settings, named as in Redis, and their consistency checks. */
import { DEFAULT_TLS_CONNECTION_RATE } from '@torc/server/serve-defaults';
import { hasUsableCiphers } from '@torc/server/tls/node-tls';
import { InvalidArgumentError } from 'commander';
import {
  choiceSetting,
  booleanSetting,
  textSetting,
  integerSetting,
  type Setting,
  type StartOptions,
} from './setting.ts';

export const TLS_SETTINGS: readonly Setting[] = [
  integerSetting(
    'tls-port',
    'TLS port for clients, in addition to --port; to accept only TLS, give both the same number or set --port 0',
    undefined,
    [0, 65_535],
    'tlsPort',
  ),
  textSetting('tls-cert-file', 'file', 'certificate of this node, in PEM', 'tlsCertFile'),
  textSetting('tls-key-file', 'file', 'private key of this node', 'tlsKeyFile'),
  textSetting('tls-ca-cert-file', 'file', 'trusted CA certificates', 'tlsCaCertFile'),
  {
    ...choiceSetting(
      'tls-auth-clients',
      'whether clients need a certificate on the TLS port',
      'yes',
      ['yes', 'no', 'optional'],
      'tlsAuthClients',
    ),
    valueName: 'need',
  },
  textSetting(
    'tls-protocols',
    'versions',
    'TLS versions for clients: TLSv1.2, TLSv1.3 or, by default, both',
    tlsVersions,
  ),
  textSetting(
    'tls-ciphers',
    'list',
    "ciphers for clients with TLS 1.2, in OpenSSL's syntax; defaults to those of Node.js",
    (tlsCiphers) => requireCiphers({ tlsCiphers }, !/(^|:)TLS_/.test(tlsCiphers)),
  ),
  textSetting(
    'tls-ciphersuites',
    'list',
    'cipher suites for clients with TLS 1.3, separated by colons; defaults to those of Node.js',
    (tlsCipherSuites) => requireCiphers({ tlsCipherSuites }, /^TLS_\w+(:TLS_\w+)*$/.test(tlsCipherSuites)),
  ),
  booleanSetting(
    'tls-cluster',
    'use mutual TLS between members; each certificate must contain the name of its node',
    'tlsCluster',
  ),
  textSetting(
    'tls-cluster-ca-cert-file',
    'file',
    'CA certificates trusted for other members; defaults to --tls-ca-cert-file',
    'tlsClusterCaCertFile',
  ),
  integerSetting(
    'tls-connection-rate',
    'maximum new TLS handshakes per second; additional clients wait',
    DEFAULT_TLS_CONNECTION_RATE,
    [1, 1_000_000],
    'tlsConnectionRate',
  ),
];

/** Parses `tls-protocols`. TLSv1 and TLSv1.1 may be listed, as in Redis, but are never enabled. */
function tlsVersions(text: string): StartOptions {
  const names = text.toLowerCase().split(/[\s,]+/);
  const [minVersion, maxVersion = minVersion] = (['TLSv1.2', 'TLSv1.3'] as const).filter((version) =>
    names.includes(version.toLowerCase()),
  );
  if (minVersion === undefined || !names.every((name) => /^tlsv1(\.[123])?$/.test(name)))
    throw new InvalidArgumentError('expected TLSv1.2, TLSv1.3 or both.');
  return { tlsVersions: { minVersion, maxVersion } };
}

function requireCiphers(options: StartOptions, isForVersion: boolean): StartOptions {
  if (isForVersion && hasUsableCiphers(options)) return options;
  throw new InvalidArgumentError('expected ciphers of this TLS version; openssl ciphers -v lists them.');
}

/** Returns one message for each missing or unused TLS setting. */
export function tlsProblems({
  tlsPort,
  tlsCluster,
  tlsCertFile,
  tlsKeyFile,
  tlsCaCertFile,
  tlsClusterCaCertFile,
  tlsAuthClients,
}: StartOptions): string[] {
  if (tlsClusterCaCertFile !== undefined && tlsCluster !== true) {
    return ['--tls-cluster-ca-cert-file is set but not used: add --tls-cluster'];
  }
  if (tlsPort === undefined && tlsCluster !== true) {
    const isUnused = (tlsCertFile ?? tlsKeyFile) !== undefined;
    return isUnused ? ['a certificate is set but not used: add --tls-port or --tls-cluster'] : [];
  }
  const problems: string[] = [];
  if (tlsCertFile === undefined || tlsKeyFile === undefined) {
    problems.push('TLS needs --tls-cert-file and --tls-key-file; create them with torc cert');
  }
  if ((tlsClusterCaCertFile ?? tlsCaCertFile) === undefined && tlsCluster === true) {
    problems.push('no CA is set to verify peer certificates: set --tls-cluster-ca-cert-file or --tls-ca-cert-file');
  } else if (tlsCaCertFile === undefined && tlsPort !== undefined && tlsAuthClients !== 'no') {
    problems.push('no CA is set to verify client certificates: set --tls-ca-cert-file, or use --tls-auth-clients no');
  }
  return problems;
}
