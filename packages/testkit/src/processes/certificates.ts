/** A certificate authority in a temporary folder, with the same file names as `torc cert` uses. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type CertificateRequest, issueCertificate, type KeyPair, createAuthority } from '@torc/server/tls/authority';

export const DAY_MS = 86_400_000;

export interface IssuedCertificateFiles {
  readonly certFile: string;
  readonly keyFile: string;
  readonly caFile: string;
  /** The TLS flags for `torc start`. */
  readonly flags: readonly string[];
  /** The certificate, private key and CA certificate in PEM format, as options for `tls.connect`. */
  readonly pem: KeyPair & { readonly ca: string };
}

export class TestCertificateAuthority implements Disposable {
  readonly folder: string = mkdtempSync(join(tmpdir(), 'torc-certs-'));
  readonly caFile: string = join(this.folder, 'ca.crt');
  readonly #pair: KeyPair;

  private constructor(pair: KeyPair) {
    this.#pair = pair;
    writeFileSync(this.caFile, pair.cert);
  }

  static async make(): Promise<TestCertificateAuthority> {
    return new TestCertificateAuthority(await createAuthority(Date.now() + 1000.5 * DAY_MS));
  }

  get cert(): string {
    return this.#pair.cert;
  }

  /** Issues a node certificate. By default it covers the loopback addresses and is valid for 100 full days. */
  node(name: string, more: Partial<CertificateRequest> = {}): Promise<IssuedCertificateFiles> {
    return this.#issue({ role: 'node', name, hosts: ['localhost', '127.0.0.1', '::1'], ...more });
  }

  client(name: string, more: Partial<CertificateRequest> = {}): Promise<IssuedCertificateFiles> {
    return this.#issue({ role: 'client', name, hosts: [], ...more });
  }

  [Symbol.dispose](): void {
    rmSync(this.folder, { recursive: true, force: true });
  }

  async #issue(request: Omit<CertificateRequest, 'endsMs'>): Promise<IssuedCertificateFiles> {
    const { caFile, folder } = this;
    const pair = await issueCertificate(this.#pair, { endsMs: Date.now() + 100.5 * DAY_MS, ...request });
    const [certFile, keyFile] = [join(folder, `${request.name}.crt`), join(folder, `${request.name}.key`)];
    writeFileSync(certFile, pair.cert);
    writeFileSync(keyFile, pair.key);
    const flags = ['--tls-cert-file', certFile, '--tls-key-file', keyFile, '--tls-ca-cert-file', caFile];
    return { certFile, keyFile, caFile, flags, pem: { ...pair, ca: readFileSync(caFile, 'utf8') } };
  }
}

/** Parses the TLS port from the `torc tls` line of a node's output. */
export function tlsPortOf({ output }: { readonly output: string }): number {
  return Number(/^torc tls resp=\S+:(\d+)/m.exec(output)?.[1]);
}
