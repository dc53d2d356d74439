/** The setup of a new connection, which precedes all requests: TLS, AUTH and SELECT. */
import { encodeRespCommand } from '@torc/wire/resp/encode-command';

/** TLS settings. Certificates and keys are given as the contents of PEM files, not as paths. */
export interface TlsOptions {
  /** Certificate authorities for verifying the nodes' certificates. Default: the system's authorities. */
  readonly ca?: string | Uint8Array | undefined;
  /** Client certificate, for nodes that require mutual TLS. Give it together with `key`. */
  readonly cert?: string | Uint8Array | undefined;
  readonly key?: string | Uint8Array | undefined;
  /** The name that the nodes' certificates must match. Default: the host being connected to. */
  readonly serverName?: string | undefined;
}

export interface Credentials {
  readonly user?: string | undefined;
  readonly password?: string | undefined;
  readonly tls?: TlsOptions | undefined;
}

export interface ConnectionSetup {
  readonly tls: TlsOptions | undefined;
  /** Setup requests, all of which must succeed. */
  readonly requests: readonly Uint8Array[];
}

export function connectionSetupOf({ user, password, tls }: Credentials, bucket: number): ConnectionSetup {
  const login = user === undefined ? [password] : [user, password ?? ''];
  const words = login.filter((word) => word !== undefined).map((word) => Buffer.from(word));
  const auth = words.length === 0 ? [] : [encodeRespCommand(['AUTH', ...words])];
  return { tls, requests: bucket === 0 ? auth : [...auth, encodeRespCommand(['SELECT', String(bucket)])] };
}

/** Whether an error reply is an authentication or permission failure. */
export function isAuthError(text: string): boolean {
  return /^(NOAUTH|WRONGPASS|NOPERM|DENIED|ERR AUTH) /.test(text);
}
