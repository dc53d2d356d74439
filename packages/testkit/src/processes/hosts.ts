/**
 * Simulated hosts for a test: network namespaces connected by a bridge in its own namespace, so they are isolated from
 * the machine's network. Each has a host name, a folder, and the test's `/etc/hosts`.
 *
 * Each namespace is kept alive by a `cat` that reads from this process, so none outlives the test.
 */
import assert from 'node:assert/strict';
import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { awaitOutput } from './await-output.ts';
import { torcShellCommand } from './torc-command.ts';
import { until } from '../until.ts';

const LIMIT_MS = 90_000;
const PROBE = 'ip link add name a0 type veth peer name b0 && ip link add name c0 type bridge && nft list ruleset';

/** A test's `skip` option: false if network namespaces can be created, otherwise the reason why not. */
export const netNamespacesUnavailable: string | false =
  spawnSync('unshare', ['--net', '--mount', '--uts', 'sh', '-c', PROBE]).status !== 0 &&
  'network namespaces cannot be created here: that needs root, ip and nft (Debian: iproute2, nftables)';

const running = new Set<ChildProcess>();
process.on('exit', () => {
  for (const child of running) child.kill('SIGKILL');
});

/** A process on a host. */
export class NetNamespaceProcess {
  output = '';
  readonly child: ChildProcess;
  /** Resolves to the exit code. */
  readonly ended: Promise<number | null>;

  constructor(file: string, args: readonly string[], env: NodeJS.ProcessEnv = process.env) {
    // `--pdeathsig` makes the kernel kill the child when this process dies, even if this process is killed abruptly.
    const child = spawn('setpriv', ['--pdeathsig', 'KILL', file, ...args], { env });
    this.child = child;
    running.add(child);
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (chunk: Buffer) => (this.output += String(chunk)));
    this.ended = once(child, 'close').then(() => (running.delete(child) ? child.exitCode : null));
  }

  async waitForOutput(wanted: RegExp): Promise<void> {
    await awaitOutput(
      wanted,
      () => this.output,
      () => !running.has(this.child),
    );
  }

  stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<number | null> {
    this.child.kill(signal);
    return this.ended;
  }
}

export class NetNamespaceHost {
  readonly name: string;
  readonly folder: string;
  /** The N in the host's addresses, 192.0.2.N and 2001:db8::N. */
  number: number;
  readonly pid: number;
  readonly #network: NetNamespaceNetwork;

  constructor(network: NetNamespaceNetwork, name: string, number: number, pid: number) {
    this.#network = network;
    this.name = name;
    this.folder = join(network.folder, name);
    this.number = number;
    this.pid = pid;
    mkdirSync(this.folder);
  }

  /**
   * Starts a bash script in the host's folder, with `torc` on the PATH. If the script is a single command, bash
   * replaces itself with that command, so signals reach the command directly.
   */
  begin(lines: string): NetNamespaceProcess {
    const env = { ...process.env, HOME: this.folder, PATH: `${this.#network.bin}:${process.env['PATH'] ?? ''}` };
    const enter = ['--target', `${this.pid}`, '--net', '--mount', '--uts', 'env', `--chdir=${this.folder}`];
    return this.#network.adopt(new NetNamespaceProcess('nsenter', [...enter, 'bash', '--norc', '-ec', lines], env));
  }

  /** Runs a script, asserts that it succeeds, and returns its output. */
  async sh(lines: string): Promise<string> {
    const shell = this.begin(lines);
    const late = setTimeout(() => shell.child.kill('SIGKILL'), LIMIT_MS);
    assert.equal(await shell.ended.finally(() => clearTimeout(late)), 0, `${lines}\n${shell.output}`);
    return shell.output.trim();
  }

  /** Reruns a script until it succeeds and its output matches `wanted`. */
  async retry(lines: string, wanted: RegExp): Promise<string> {
    let last = '';
    const holds = async (): Promise<string | undefined> => {
      const shell = this.begin(lines);
      const code = await shell.ended;
      last = shell.output.trim();
      return code === 0 && wanted.test(last) ? last : undefined;
    };
    return until(lines, LIMIT_MS, holds).catch((error: unknown) => assert.fail(`${String(error)}\n${last}`));
  }

  /** Changes the host's addresses, and updates its entry in `/etc/hosts`. */
  async moveTo(number: number): Promise<void> {
    this.number = number;
    await this.sh(`ip address flush dev eth0
      ip address add 192.0.2.${number}/24 dev eth0
      ip address add 2001:db8::${number}/64 dev eth0 nodad`);
    this.#network.publishNames();
  }

  /** Drops all packets from and to these hosts until `heal` is called. */
  async cutFrom(others: readonly NetNamespaceHost[]): Promise<void> {
    const addresses = `{ ${others.map(({ number }) => `192.0.2.${number}`).join(', ')} }`;
    await this.sh(`nft 'add table ip cut
      add chain ip cut in { type filter hook input priority 0; }; add rule ip cut in ip saddr ${addresses} drop
      add chain ip cut out { type filter hook output priority 0; }; add rule ip cut out ip daddr ${addresses} drop'`);
  }

  /** Drops a random share of the packets that arrive from these hosts until `heal` is called. */
  async losePacketsFrom(others: readonly NetNamespaceHost[], percent: number): Promise<void> {
    const addresses = `{ ${others.map(({ number }) => `192.0.2.${number}`).join(', ')} }`;
    await this.sh(`nft 'add table ip loss; add chain ip loss in { type filter hook input priority 0; }
      add rule ip loss in ip saddr ${addresses} numgen random mod 100 < ${percent} drop'`);
  }

  async heal(): Promise<void> {
    await this.sh('nft flush ruleset');
  }
}

export class NetNamespaceNetwork implements AsyncDisposable {
  readonly folder: string = mkdtempSync(join(tmpdir(), 'torc-hosts-'));
  /** A directory at the front of each host's PATH. */
  readonly bin: string = join(this.folder, 'bin');
  readonly hostsFile: string = join(this.folder, 'hosts');
  readonly #hosts: NetNamespaceHost[] = [];
  readonly #processes: NetNamespaceProcess[] = [];
  readonly #domain: string;
  #bridgePid = 0;

  private constructor(domain: string) {
    this.#domain = domain;
  }

  /** Creates the hosts. Each resolves both as `name` and as `name.domain`. */
  static async of(names: readonly string[], domain: string = 'test'): Promise<NetNamespaceNetwork> {
    const network = new NetNamespaceNetwork(domain);
    mkdirSync(network.bin);
    network.addCommand('torc', torcShellCommand());
    network.publishNames();
    network.#bridgePid = await network.#hold('ip link add name bridge0 up type bridge');
    for (const name of names) await network.#add(name);
    return network;
  }

  host(name: string): NetNamespaceHost {
    return this.#hosts.find((host) => host.name === name) ?? assert.fail(`there is no host ${name}`);
  }

  addCommand(name: string, script: string): void {
    writeFileSync(join(this.bin, name), `#!/bin/bash\n${script}\n`, { mode: 0o755 });
  }

  /** Limits the bandwidth to a host. `rate` uses `tc` syntax, such as `1mbit`. `undefined` removes the limit. */
  throttle({ pid }: NetNamespaceHost, rate: string | undefined): void {
    const [verb, rule] = rate === undefined ? ['delete', ''] : ['add', `tbf rate ${rate} burst 16k latency 400ms`];
    this.#atBridge(`tc qdisc ${verb} dev v${pid} root ${rule}`);
  }

  publishNames(): void {
    const lines = this.#hosts.map(({ name, number }) => `192.0.2.${number} ${name} ${name}.${this.#domain}\n`);
    writeFileSync(this.hostsFile, `127.0.0.1 localhost\n${lines.join('')}`);
  }

  adopt(one: NetNamespaceProcess): NetNamespaceProcess {
    this.#processes.push(one);
    return one;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#processes.map((one) => one.stop('SIGKILL')));
    rmSync(this.folder, { recursive: true, force: true });
  }

  async #add(name: string): Promise<void> {
    const pid = await this.#hold(
      `hostname ${name} && mount --bind '${this.hostsFile}' /etc/hosts && ip link set lo up`,
    );
    this.#atBridge(`ip link add name v${pid} up master bridge0 type veth peer name eth0 netns ${pid}`);
    const host = new NetNamespaceHost(this, name, this.#hosts.length + 1, pid);
    this.#hosts.push(host);
    await host.sh('ip link set eth0 up');
    await host.moveTo(host.number);
  }

  async #hold(setUp: string): Promise<number> {
    const script = `${setUp} && echo held && exec cat`;
    const holder = this.adopt(new NetNamespaceProcess('unshare', ['--net', '--mount', '--uts', 'sh', '-c', script]));
    await holder.waitForOutput(/^held$/m);
    return holder.child.pid as number;
  }

  #atBridge(line: string): void {
    execFileSync('nsenter', ['--target', `${this.#bridgePid}`, '--net', 'sh', '-c', line]);
  }
}
