/** Measures the processor time that open live pages cost the node that serves them, and its peers. */
import { setTimeout as sleep } from 'node:timers/promises';
import { DashboardFeedClient } from '@torc/testkit/clients/dashboard-feed';
import { describeMachine } from '../machine.ts';
import { mainFileOf, ringNodeCommands } from '../ring.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import { freePort, type ServerProcess, startServer } from '../server-process.ts';
import { minMedianMaxOf } from '../statistics.ts';
import { machineText, minMedianMaxText, renderTable } from '../text.ts';
import type { PageBenchOptions } from './options.ts';
import { SteadyLoad } from './steady-load.ts';

const PAGES = [0, 1, 10];

/** In the first minute, the runtime's compiler uses more processor time than a page does. */
const WARM_UP_ROUNDS = 2;

/** The node polls its peers once more after the last page has closed. */
const SETTLE_MS = 1200;

/** Processor time in percent of one core. `peer` is the mean of the nodes that serve no page. */
interface Measured {
  readonly rate: number;
  readonly pages: number;
  readonly serving: number;
  readonly peer: number;
}

export async function benchPage(options: PageBenchOptions): Promise<void> {
  const folder = makeDataRoot(options.dataFolder);
  const machine = describeMachine(folder);
  const httpPort = await freePort();
  const programs = await ringNodeCommands(folder, mainFileOf());
  const servers = await Promise.all(
    programs.map((one, at) =>
      startServer(at === 0 ? { ...one, args: [...one.args, '--http-port', `${httpPort}`] } : one),
    ),
  );
  try {
    const url = `http://127.0.0.1:${httpPort}/`;
    const rounds: Measured[] = [];
    for (const rate of options.rates) {
      using _load = await SteadyLoad.start(
        servers.map(({ port }) => port),
        () => rate,
      );
      for (let round = -WARM_UP_ROUNDS; round < options.rounds; round += 1) {
        for (const pages of PAGES) {
          const shares = await measure(servers, url, pages, options.seconds);
          if (round >= 0) rounds.push({ rate, pages, ...shares });
        }
      }
    }
    process.stdout.write(`${machineText(machine, 'three nodes')}\n${report(options.rates, rounds)}\n`);
    writeResult(options.jsonFile, { bench: 'page', machine, options, rounds });
  } finally {
    await Promise.all(servers.map((server) => server.kill()));
  }
}

async function measure(
  servers: readonly ServerProcess[],
  url: string,
  pages: number,
  seconds: number,
): Promise<Pick<Measured, 'serving' | 'peer'>> {
  const feeds = await Promise.all(Array.from({ length: pages }, () => DashboardFeedClient.open(url)));
  await sleep(SETTLE_MS);
  const [beganMs, before] = [performance.now(), servers.map((server) => server.cpuMs())];
  await sleep(1000 * seconds);
  const tookMs = performance.now() - beganMs;
  const [serving = 0, ...peers] = servers.map((server, at) => (100 * (server.cpuMs() - (before[at] ?? 0))) / tookMs);
  for (const feed of feeds) feed[Symbol.dispose]();
  return { serving, peer: peers.reduce((sum, share) => sum + share, 0) / peers.length };
}

/** The cost of pages is the difference from the same round without a page. */
function report(rates: readonly number[], rounds: readonly Measured[]): string {
  const rows = rates.flatMap((rate) => {
    const withPages = (pages: number): Measured[] => rounds.filter((one) => one.rate === rate && one.pages === pages);
    const cell = (shares: readonly number[]): string =>
      minMedianMaxText(minMedianMaxOf(shares), (share) => share.toFixed(1));
    const none = withPages(0);
    return PAGES.map((pages) => {
      const same = withPages(pages);
      const added = (side: 'serving' | 'peer'): string =>
        cell(same.map((one, round) => one[side] - (none[round]?.[side] ?? 0)));
      return [String(rate), String(pages), cell(same.map(({ serving }) => serving)), added('serving'), added('peer')];
    });
  });
  return renderTable(
    ['commands/s', 'pages', 'serving node, % of a core', 'added by pages', 'added on each peer'],
    rows,
  );
}
