/** Measures the processor time that open live pages cost the node that serves them, and its peers. */
import { setTimeout as sleep } from 'node:timers/promises';
import { PageFeed } from '@torc/testkit/clients/page-feed';
import { describeMachine } from '../machine.ts';
import { mainFileOf, ringPrograms } from '../ring.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import { freePort, type ServerProcess, startServer } from '../server-process.ts';
import { spreadOf } from '../spread.ts';
import { machineText, spread, table } from '../text.ts';
import type { PageBenchOptions } from './options.ts';
import { SteadyLoad } from './steady-load.ts';

const RATES = [0, 1000];
const PAGES = [0, 1, 10];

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
  const programs = await ringPrograms(folder, mainFileOf());
  const servers = await Promise.all(
    programs.map((one, at) =>
      startServer(at === 0 ? { ...one, args: [...one.args, '--http-port', `${httpPort}`] } : one),
    ),
  );
  try {
    const url = `http://127.0.0.1:${httpPort}/`;
    const rounds: Measured[] = [];
    for (const rate of RATES) {
      using _load = await SteadyLoad.start(
        servers.map(({ port }) => port),
        () => rate,
      );
      // This measurement is the warm-up.
      await measure(servers, url, 1, options.seconds);
      for (let round = 0; round < options.rounds; round += 1) {
        for (const pages of PAGES)
          rounds.push({ rate, pages, ...(await measure(servers, url, pages, options.seconds)) });
      }
    }
    process.stdout.write(`${machineText(machine, 'three nodes')}\n${report(rounds)}\n`);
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
  const feeds = await Promise.all(Array.from({ length: pages }, () => PageFeed.open(url)));
  await sleep(SETTLE_MS);
  const [beganMs, before] = [performance.now(), servers.map((server) => server.cpuMs())];
  await sleep(1000 * seconds);
  const tookMs = performance.now() - beganMs;
  const [serving = 0, ...peers] = servers.map((server, at) => (100 * (server.cpuMs() - (before[at] ?? 0))) / tookMs);
  for (const feed of feeds) feed[Symbol.dispose]();
  return { serving, peer: peers.reduce((sum, share) => sum + share, 0) / peers.length };
}

function report(rounds: readonly Measured[]): string {
  const rows = RATES.flatMap((rate) =>
    PAGES.map((pages) => {
      const same = rounds.filter((one) => one.rate === rate && one.pages === pages);
      const cell = (side: 'serving' | 'peer'): string =>
        spread(spreadOf(same.map((one) => one[side])), (share) => share.toFixed(1));
      return [String(rate), String(pages), cell('serving'), cell('peer')];
    }),
  );
  return table(['commands/s', 'pages', 'serving node, % of a core', 'each peer, % of a core'], rows);
}
