/** Runs a Prometheus server on loopback that scrapes the given nodes, and evaluates queries with it. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePortRange } from '@torc/testkit/processes/free-ports';
import { until } from '@torc/testkit/until';

/** A reason to skip the test if Prometheus cannot be run here, or false. */
export const prometheusMissing: string | false =
  spawnSync('prometheus', ['--version']).status !== 0 && 'prometheus is not installed (Debian: prometheus)';

export const SCRAPE_INTERVAL_MS = 1000;

export interface Sample {
  readonly metric: Readonly<Record<string, string>>;
  readonly value: readonly [seconds: number, value: string];
}

export class Prometheus implements AsyncDisposable {
  readonly #child: ChildProcess;
  readonly #folder: string;
  readonly #address: string;

  private constructor(child: ChildProcess, folder: string, address: string) {
    this.#child = child;
    this.#folder = folder;
    this.#address = address;
  }

  /** Scrapes each `host:port` under the job name `torc`. */
  static async start(targets: readonly string[]): Promise<Prometheus> {
    const folder = await mkdtemp(join(tmpdir(), 'torc-prometheus-'));
    const address = `127.0.0.1:${await freePortRange(1)}`;
    const job = { job_name: 'torc', scrape_interval: `${SCRAPE_INTERVAL_MS}ms`, static_configs: [{ targets }] };
    await writeFile(join(folder, 'config.yml'), JSON.stringify({ scrape_configs: [job] }));
    const flags = ['--config.file=config.yml', '--storage.tsdb.path=data', `--web.listen-address=${address}`];
    const child = spawn('prometheus', flags, { cwd: folder, stdio: 'ignore' });
    process.on('exit', () => child.kill('SIGKILL'));
    await until('Prometheus is ready', 60_000, async () => {
      const response = await fetch(`http://${address}/-/ready`).catch(() => undefined);
      return response?.ok === true;
    });
    return new Prometheus(child, folder, address);
  }

  /** Evaluates an instant query. Throws if Prometheus rejects it. */
  async query(query: string): Promise<readonly Sample[]> {
    const body = new URLSearchParams({ query });
    const response = await fetch(`http://${this.#address}/api/v1/query`, { method: 'POST', body });
    if (!response.ok) throw new Error(`${query}: ${await response.text()}`);
    return ((await response.json()) as { data: { result: Sample[] } }).data.result;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#child.kill('SIGKILL')) await once(this.#child, 'exit');
    await rm(this.#folder, { recursive: true, force: true });
  }
}
