/** The methods and credentials with which a node and its peers authenticate each other. */
import { CredentialError, CredentialFiles } from '../process/credential-files.ts';
import type { Certificates } from '../tls/certificates.ts';
import type { AuthMethod } from './handshake.ts';
import type { RingPassword } from './ring-password.ts';

/** Maximum number of shared peer secrets. Published in `docs/reference/limits.md`. */
const MAX_SECRETS = 4;
const MIN_SECRET_CHARS = 32;

export interface PeerAuthOptions {
  readonly peerSecretFile?: string;
  /** Use mutual TLS with the node's certificate. The name follows Redis's `tls-cluster`. */
  readonly tlsCluster?: boolean;
  /** `optional` also accepts peers without credentials, for use while introducing credentials into a running ring. */
  readonly peerAuth?: 'required' | 'optional';
}

export interface PeerCredentials {
  /** The accepted methods. Outgoing connections try them in this order. */
  readonly methods: readonly AuthMethod[];
  readonly secrets?: CredentialFiles<readonly string[]>;
  readonly certificates?: Certificates;
  /** Restricts the method `none`, and supplies the keys of the method `password`. */
  readonly password?: RingPassword;
}

export const NO_CREDENTIALS: PeerCredentials = { methods: ['none'] };

export function peerAuthMethods({
  peerSecretFile,
  tlsCluster = false,
  peerAuth,
}: PeerAuthOptions): readonly AuthMethod[] {
  const methods: AuthMethod[] = [];
  if (tlsCluster) methods.push('tls');
  if (peerSecretFile !== undefined) methods.push('secret');
  if (methods.length === 0 || peerAuth === 'optional') methods.push('none');
  return methods;
}

/** Loads the credentials for authenticating with peers. Throws a `CredentialError` if they are missing or invalid. */
export function loadPeerCredentials(options: PeerAuthOptions, certificates: Certificates | undefined): PeerCredentials {
  const { peerSecretFile: path, tlsCluster = false } = options;
  if (tlsCluster && certificates === undefined) {
    throw new CredentialError('--tls-cluster needs --tls-cert-file, --tls-key-file and --tls-cluster-ca-cert-file');
  }
  return {
    methods: peerAuthMethods(options),
    ...(path !== undefined && { secrets: loadSecrets(path) }),
    ...(tlsCluster && certificates && { certificates }),
  };
}

function loadSecrets(path: string): CredentialFiles<readonly string[]> {
  return new CredentialFiles<readonly string[]>([path], ([text = ''], current) => {
    const secrets = secretsIn(path, text);
    if (current === undefined || secrets.some((secret) => current.includes(secret))) return secrets;
    throw new CredentialError(
      `${path} contains none of the current secrets, so peers would be rejected: add the new secret as a second line first, or restart the node`,
    );
  });
}

/** Parses one secret per line. Ignores empty lines, comments and surrounding spaces. */
function secretsIn(path: string, text: string): readonly string[] {
  const lines = text.split('\n').map((line) => line.trim());
  const secrets = lines.filter((line) => line !== '' && !line.startsWith('#'));
  const remedy = 'generate one with openssl rand -hex 32';
  const short = secrets.find((secret) => secret.length < MIN_SECRET_CHARS);
  if (secrets.length === 0) throw new CredentialError(`${path} contains no secret: ${remedy}`);
  if (short !== undefined) {
    const where = `${path}, line ${lines.indexOf(short) + 1}`;
    throw new CredentialError(`${where}: a secret must have at least ${MIN_SECRET_CHARS} characters; ${remedy}`);
  }
  if (secrets.length > MAX_SECRETS) {
    throw new CredentialError(
      `${path} contains ${secrets.length} secrets (one per line); the maximum is ${MAX_SECRETS}`,
    );
  }
  return secrets;
}
