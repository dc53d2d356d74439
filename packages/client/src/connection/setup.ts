/** How a connection is prepared before any request leaves: TLS, AUTH, SELECT. */
import { commandBytes } from '@torc/wire/resp/command-bytes';

/** Certificates and keys are the contents of PEM files, not their paths. */
export interface TlsOptions {
  /** The authorities that nodes' certificates are checked against; the system's without. */
  readonly ca?: string | Uint8Array | undefined;
  /** The client's certificate and its key, for nodes that ask for one. */
  readonly cert?: string | Uint8Array | undefined;
  readonly key?: string | Uint8Array | undefined;
  /** The name that nodes' certificates have to bear; without it, the host that is connected to. */
  readonly serverName?: string | undefined;
}

export interface Credentials {
  readonly user?: string | undefined;
  readonly password?: string | undefined;
  readonly tls?: TlsOptions | undefined;
}

export interface Setup {
  readonly tls: TlsOptions | undefined;
  /** Each has to be granted. */
  readonly requests: readonly Uint8Array[];
}

export function setupOf({ user, password, tls }: Credentials, bucket: number): Setup {
  const login = user === undefined ? [password] : [user, password ?? ''];
  const words = login.filter((word) => word !== undefined).map((word) => Buffer.from(word));
  const auth = words.length === 0 ? [] : [commandBytes(['AUTH', ...words])];
  return { tls, requests: bucket === 0 ? auth : [...auth, commandBytes(['SELECT', String(bucket)])] };
}

/** Whether an error reply is about the user or its rights. */
export function isDenial(text: string): boolean {
  return /^(NOAUTH|WRONGPASS|NOPERM|ERR AUTH) /.test(text);
}
