/** Runs the scenarios of the latency benchmark, in rounds that alternate between the contenders. */
import { execFile } from 'node:child_process';
import { rm } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import type { Deployment, Measurement } from './deployment.ts';
import type { LatencyOptions } from './options.ts';
import { measurementText } from './report.ts';
import type { Round, Scenario } from './summary.ts';

/** Enough to warm up the load generator, and the servers that are compiled ahead of time. */
const SHORT_WARM_SECONDS = 2;
const POLL_MS = 200;
const WARM_SCENARIOS = ['settled', 'compaction', 'backup'] as const;

const run = promisify(execFile);

export class ScenarioRunner {
  readonly #options: LatencyOptions;
  readonly #deployments: readonly Deployment[];
  readonly #rounds: Round[] = [];

  constructor(options: LatencyOptions, deployments: readonly Deployment[]) {
    this.#options = options;
    this.#deployments = deployments.filter((one) => options.scenarios.some((scenario) => takesPart(one, scenario)));
    if (this.#deployments.length === 0) throw new Error('none of the servers can run these scenarios here');
  }

  async run(): Promise<readonly Round[]> {
    const warmScenarios = WARM_SCENARIOS.filter((scenario) => this.#options.scenarios.includes(scenario));
    for (const deployment of this.#deployments) await this.#prepare(deployment, warmScenarios.length > 0);
    for (const scenario of warmScenarios) {
      await this.#inRounds([scenario], (deployment) => this.#measureWarm(deployment, scenario));
    }
    for (const deployment of this.#deployments) {
      const adds = this.#runs(deployment, 'add');
      await deployment.end(adds || this.#runs(deployment, 'restart') ? 'stop' : 'kill');
      if (adds) await copyFolder(deployment.folder, savedFolderOf(deployment));
    }
    await this.#inRounds(['restart', 'add'], (deployment) => this.#restartAndAdd(deployment));
    return this.#rounds;
  }

  async #prepare(deployment: Deployment, warmsUp: boolean): Promise<void> {
    const { label, torcMain } = deployment.contender;
    const beganMs = performance.now();
    await deployment.start();
    await deployment.fill();
    await run('sync', ['--file-system', deployment.folder]);
    say(`${label}: started and loaded in ${((performance.now() - beganMs) / 1000).toFixed(1)} s`);
    const seconds = warmsUp && torcMain !== undefined ? this.#options.warmSeconds : SHORT_WARM_SECONDS;
    say(`${label}, warm-up: ${measurementText(await deployment.measure(seconds))}`);
    if (this.#deployments.length > 1) deployment.suspend();
  }

  /** Every other round reverses the order, so that no contender profits from its position. */
  async #inRounds(scenarios: readonly Scenario[], measure: (deployment: Deployment) => Promise<void>): Promise<void> {
    const entrants = this.#deployments.filter((one) => scenarios.some((scenario) => this.#runs(one, scenario)));
    for (let round = 0; round < this.#options.rounds; round += 1) {
      for (const deployment of round % 2 === 0 ? entrants : entrants.toReversed()) await measure(deployment);
    }
  }

  async #measureWarm(deployment: Deployment, scenario: (typeof WARM_SCENARIOS)[number]): Promise<void> {
    const { seconds, leadInSeconds, eventSeconds } = this.#options;
    const isShared = this.#deployments.length > 1;
    if (isShared) {
      await readTables(deployment.folder);
      deployment.resume();
      // A ring renews its leases after a suspension, and may hold elections.
      const leadIn = await deployment.measure(deployment.isTorcRing ? leadInSeconds : Math.min(leadInSeconds, 0.5));
      if (deployment.isTorcRing || leadIn.errors > 0)
        say(`${deployment.contender.label}, lead-in: ${measurementText(leadIn)}`);
    }
    const target = `${deployment.folder}-backup`;
    const events = {
      compaction: () => compact(deployment.ports),
      backup: () => deployment.runTorcCommand(['backup', 'create', target]),
    };
    const measured =
      scenario === 'settled' ? deployment.measure(seconds) : deployment.measure(eventSeconds, events[scenario]);
    this.#record(deployment, scenario, await measured);
    if (isShared) deployment.suspend();
    await rm(target, { recursive: true, force: true });
  }

  /**
   * Adding a node changes the ring for good, so each round starts from a copy of the three nodes' data. The restart
   * scenario then doubles as the first part of the warm-up.
   */
  async #restartAndAdd(deployment: Deployment): Promise<void> {
    const { restartSeconds, warmSeconds, eventSeconds } = this.#options;
    const restarts = this.#runs(deployment, 'restart');
    const beganMs = performance.now();
    await deployment.start();
    const startMs = performance.now() - beganMs;
    if (restarts) this.#record(deployment, 'restart', { ...(await deployment.measure(restartSeconds)), startMs });
    if (!this.#runs(deployment, 'add')) return deployment.end('stop');
    const address = await deployment.startStandby();
    await deployment.measure(Math.max(warmSeconds - (restarts ? restartSeconds : 0), 1));
    const add = (): Promise<void> => deployment.runTorcCommand(['add', address, '--sharded', '0', '--yes']);
    this.#record(deployment, 'add', await deployment.measure(eventSeconds, add));
    await deployment.end('kill');
    await copyFolder(savedFolderOf(deployment), deployment.folder);
  }

  #runs(deployment: Deployment, scenario: Scenario): boolean {
    return this.#options.scenarios.includes(scenario) && takesPart(deployment, scenario);
  }

  #record(
    { contender: { label } }: Deployment,
    scenario: Scenario,
    result: Measurement & Pick<Round, 'startMs'>,
  ): void {
    this.#rounds.push({ scenario, label, ...result });
    const count = this.#rounds.filter((round) => round.scenario === scenario && round.label === label).length;
    const seconds = (result.requests / this.#options.rate).toFixed(1);
    const start = result.startMs === undefined ? '' : `; ready after ${Math.round(result.startMs)} ms`;
    say(`${label}, ${scenario}, round ${count} (${seconds} s): ${measurementText(result)}${start}`);
  }
}

function takesPart(deployment: Deployment, scenario: Scenario): boolean {
  if (scenario === 'add') return deployment.isTorcRing;
  return scenario === 'settled' || deployment.contender.torcMain !== undefined;
}

/** Sends the commands of `torc compact` directly, because starting the CLI would take CPU time from the nodes. */
async function compact(ports: readonly number[]): Promise<void> {
  const compactNode = async (port: number): Promise<void> => {
    using client = await RawRespClient.connect(port);
    let status = replyToText(await client.command('TORC.COMPACT'));
    while (status.includes('running')) {
      await sleep(POLL_MS);
      status = replyToText(await client.command('TORC.COMPACT', 'STATUS'));
    }
    if (!status.includes('done')) throw new Error(`the compaction of the node at port ${port} failed: ${status}`);
  };
  await Promise.all(ports.map(compactNode));
}

/** Some kernels evict idle pages although memory is free, which would penalize a contender for its suspension. */
async function readTables(folder: string): Promise<void> {
  const tables = ['(', '-name', 'table-*', '-o', '-name', '*.sst', ')'];
  await run('find', [folder, '-type', 'f', ...tables, '-exec', 'cksum', '{}', '+']);
}

function savedFolderOf({ folder }: Deployment): string {
  return `${folder}-saved`;
}

/** Replaces `to`, and syncs it, so that the kernel does not write it back during a measurement. */
async function copyFolder(from: string, to: string): Promise<void> {
  await rm(to, { recursive: true, force: true });
  await run('cp', ['--archive', from, to]);
  await run('sync', ['--file-system', to]);
}

function say(line: string): void {
  process.stderr.write(`${line}\n`);
}
