/** An npm registry on loopback. Its URL contains a UUID and a password, both of which npm refuses to print. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';

export const PASSWORD = 'made-up-password';
const PATH = '/3f2b8c1e-7a4d-4e9b-9c55-0d1e2f3a4b5c/';

/** The other fields of a package's manifest, such as its dependencies, are passed on to npm. */
export interface MockPackage {
  readonly name: string;
  readonly version: string;
  readonly integrity: string;
}

export class MockRegistry {
  readonly #server: Server;
  readonly #packages: readonly MockPackage[];
  readonly #tarballOf: (one: MockPackage) => Promise<Buffer>;

  constructor(packages: readonly MockPackage[], tarballOf: (one: MockPackage) => Promise<Buffer>) {
    this.#packages = packages;
    this.#tarballOf = tarballOf;
    this.#server = createServer((request, response) => {
      void this.#answer(request).then(
        (body) => response.writeHead(body === undefined ? 404 : 200).end(body),
        (error: unknown) => response.writeHead(400).end(JSON.stringify({ error: String(error) })),
      );
    });
  }

  get url(): string {
    return `http://tester:${PASSWORD}@127.0.0.1:${(this.#server.address() as AddressInfo).port}${PATH}`;
  }

  async listen(): Promise<void> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
  }

  close(): void {
    this.#server.close().closeAllConnections();
  }

  /** Returns the settings that make npm use only this registry, and keep its downloads in the folder `cache`. */
  environment(cache: string): NodeJS.ProcessEnv {
    return {
      npm_config_registry: this.url,
      npm_config_cache: cache,
      npm_config_noproxy: '127.0.0.1',
      npm_config_update_notifier: 'false',
    };
  }

  async #answer({ url = '', headers }: IncomingMessage): Promise<Buffer | string | undefined> {
    if (headers.authorization !== `Basic ${btoa(`tester:${PASSWORD}`)}`) throw new Error('wrong credentials');
    const [name, file] = decodeURIComponent(url.slice(PATH.length)).split('/-/');
    const versions = this.#packages.filter((one) => one.name === name);
    if (file !== undefined) {
      const found = versions.find(({ version }) => file === `${version}.tgz`);
      return found && this.#tarballOf(found);
    }
    const manifests = versions.map(
      ({ integrity, ...manifest }) =>
        [
          manifest.version,
          { ...manifest, dist: { integrity, tarball: `${this.url}${name}/-/${manifest.version}.tgz` } },
        ] as const,
    );
    return versions.length === 0 ? undefined : JSON.stringify({ name, versions: Object.fromEntries(manifests) });
  }
}
