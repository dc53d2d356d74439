/**
 * Builds and runs the container image without a Docker daemon. An overlay of the local root file system replaces the
 * base image, and the Dockerfile's last stage is executed in it. All mounts are in namespaces private to the test.
 */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pack } from '../../../tools/pack/stage.ts';
import { root } from '../../../tools/root.ts';
import { type NetNamespaceHost, NetNamespaceProcess, type NetNamespaceNetwork } from '@torc/testkit/processes/hosts';

/** The user `node` of the base image. */
const UID = 1000;

export interface Container {
  readonly environment: Readonly<Record<string, string>>;
  /** Maps each secret's path inside the container to its file on the host. */
  readonly secrets: Readonly<Record<string, string>>;
  /** The only writable path in the container. */
  readonly volume: string;
  /** Replaces the image's CMD. */
  readonly args?: readonly string[];
}

export class Image {
  readonly #folder: string;
  readonly #holder: NetNamespaceProcess;
  readonly #path: string;
  readonly #environment: Record<string, string> = {};
  #entryPoint: readonly string[] = [];
  #args: readonly string[] = [];
  #healthCheck: readonly string[] = [];
  #user = 'root';

  private constructor(folder: string, node: string) {
    this.#folder = folder;
    this.#path = `/usr/local/bin:${dirname(node)}:/usr/sbin:/usr/bin:/sbin:/bin`;
    const script = `cd ${quoted(folder)}; mount -t tmpfs layers layers; mkdir layers/upper layers/work
      mount -t overlay image -o lowerdir=/,upperdir=layers/upper,workdir=layers/work root
      mount --rbind /dev root/dev; mount -t proc proc root/proc; echo held; exec cat`;
    this.#holder = new NetNamespaceProcess('unshare', ['--mount', 'sh', '-ec', script]);
  }

  /** Builds the image. `node` is the local Node.js installation, which replaces the one in the base image. */
  static async build(folder: string, node: string): Promise<Image> {
    for (const name of ['layers', 'root']) mkdirSync(join(folder, name));
    // Packing the tarball replaces the Dockerfile's first stage, which runs `npm run pack`.
    const tarball = pack(join(folder, 'torc'));
    const image = new Image(folder, node);
    await image.#holder.waitForOutput(/^held$/m);
    await image.#run(`id node || useradd --non-unique --uid ${UID} node`);
    const text = readFileSync(join(root, 'packaging/docker/Dockerfile'), 'utf8').replaceAll(/\\\n\s*/g, '');
    for (const [, name = '', rest = ''] of text.slice(text.lastIndexOf('\nFROM ')).matchAll(/^([A-Z]+) (.*)$/gm)) {
      await image.#carryOut(name, rest, tarball);
    }
    return image;
  }

  /** Runs the image's command on a host, as the image's user and with a read-only root file system. */
  start(
    network: NetNamespaceNetwork,
    host: NetNamespaceHost,
    { environment, secrets, volume, args = this.#args }: Container,
  ): NetNamespaceProcess {
    const data = join(host.folder, 'volume');
    const folders = new Set(Object.keys(secrets).map(dirname));
    const mounts = [
      ...[...folders, volume].map((path) => `mkdir -p root${path}`),
      'mount --rbind root root',
      ...[...folders].map((path) => `mount -t tmpfs secrets root${path}`),
      ...Object.entries(secrets).map(
        ([path, file]) => `install -m 440 -g ${this.#id('g')} ${quoted(file)} root${path}`,
      ),
      `install -d -o ${this.#id('u')} ${quoted(data)}; mount --bind ${quoted(data)} root${volume}`,
      `mount --bind ${quoted(network.hostsFile)} root/etc/hosts`,
      'mount -o remount,bind,ro root',
    ];
    return network.adopt(this.#enter(host, mounts, environment, [...this.#entryPoint, ...args]));
  }

  /** Runs a command in the image on a host, and returns its exit code. */
  exec(host: NetNamespaceHost, command: readonly string[]): Promise<number | null> {
    return this.#enter(host, [], {}, command).ended;
  }

  async isHealthy(host: NetNamespaceHost): Promise<boolean> {
    return (await this.exec(host, this.#healthCheck)) === 0;
  }

  async remove(): Promise<void> {
    await this.#holder.stop('SIGKILL');
  }

  async #carryOut(name: string, rest: string, tarball: string): Promise<void> {
    if (name === 'RUN') await this.#run(rest);
    else if (name === 'COPY') {
      const source = rest.startsWith('--from=') ? tarball : join(root, rest.replace(/ .*/, ''));
      await this.#outside(`cp ${quoted(source)} root${rest.split(' ').at(-1)}`);
    } else if (name === 'USER') this.#user = rest;
    else if (name === 'ENV')
      Object.assign(this.#environment, Object.fromEntries(rest.split(' ').map((one) => one.split('='))));
    else if (name === 'ENTRYPOINT') this.#entryPoint = JSON.parse(rest) as string[];
    else if (name === 'CMD') this.#args = JSON.parse(rest) as string[];
    else if (name === 'HEALTHCHECK') this.#healthCheck = JSON.parse(rest.replace(/^.*? CMD /, '')) as string[];
    else assert.match(name, /^(FROM|VOLUME)$/, 'an instruction that this test does not know');
  }

  /** Runs a shell command in the image. It uses the local npm configuration, but overrides the install prefix. */
  #run(line: string): Promise<void> {
    const npm = 'npm_config_prefix=/usr/local npm_config_global_prefix=/usr/local npm_config_prefer_offline=true';
    return this.#outside(`chroot root env PATH=${this.#path} ${npm} sh -c ${quoted(line)}`);
  }

  async #outside(line: string): Promise<void> {
    const args = [
      '--target',
      `${this.#holder.child.pid}`,
      '--mount',
      'sh',
      '-ec',
      `cd ${quoted(this.#folder)}; ${line}`,
    ];
    const step = new NetNamespaceProcess('nsenter', args);
    assert.equal(await step.ended, 0, `${line}\n${step.output}`);
  }

  #id(kind: 'u' | 'g'): string {
    return `$(chroot root id -${kind} ${this.#user})`;
  }

  #enter(
    host: NetNamespaceHost,
    mounts: readonly string[],
    environment: Container['environment'],
    command: readonly string[],
  ): NetNamespaceProcess {
    const variables = Object.entries({ PATH: this.#path, ...this.#environment, ...environment }).map((one) =>
      one.join('='),
    );
    const run = `exec chroot --userspec=${this.#id('u')}:${this.#id('g')} root env -i ${[...variables, ...command].map(quoted).join(' ')}`;
    const script = [`cd ${quoted(this.#folder)}`, ...mounts, run].join('\n');
    const namespaces = [`--mount=/proc/${this.#holder.child.pid}/ns/mnt`, `--net=/proc/${host.pid}/ns/net`];
    return new NetNamespaceProcess('nsenter', [...namespaces, 'unshare', '--mount', 'sh', '-ec', script]);
  }
}

function quoted(word: string): string {
  return `'${word.replaceAll("'", String.raw`'\''`)}'`;
}
