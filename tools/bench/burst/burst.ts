/** `npm run bench -- burst`: the rate of conflicting transactions across slots, over the rate of one client. */
import { NODE_JS_PLATFORM } from '@torc/client/socket';
import { type Burst, type BurstResult, runBurst } from '@torc/testkit/load/transaction-burst';
import { startRing } from '../contenders/torc.ts';
import { describeMachine } from '../machine.ts';
import { mainFileOf, ringNodeCommands, ringText } from '../ring.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import { machineText, renderTable } from '../text.ts';
import type { BURST_ROWS, BurstBenchOptions } from './options.ts';

type Row = BurstResult & { readonly name: string };

const RING = { sharded: true };

const SHAPES: Readonly<Record<(typeof BURST_ROWS)[number], Pick<Burst, 'client' | 'hasOwnKey' | 'reads'>>> = {
  library: { client: 'library', reads: true, hasOwnKey: false },
  'own-keys': { client: 'library', reads: true, hasOwnKey: true },
  blind: { client: 'library', reads: false, hasOwnKey: false },
  watch: { client: 'redis', reads: true, hasOwnKey: false },
  multi: { client: 'redis', reads: false, hasOwnKey: false },
};

const SOLO_COUNT = 100;

const HEADING = [
  'row',
  'one client per second',
  'burst',
  'ratio',
  'attempts each',
  "a client's longest wait, ms",
  'errors',
];

export async function benchBurst(options: BurstBenchOptions): Promise<void> {
  const { clients, count, torc = mainFileOf() } = options;
  const dataRoot = makeDataRoot(options.dataFolder);
  const machine = describeMachine(dataRoot);
  const ring = await startRing(await ringNodeCommands(dataRoot, torc, RING, []));
  const addresses = Array.from({ length: clients }, (_, at) => `127.0.0.1:${ring.ports[at % ring.ports.length]}`);
  const run = (name: string, shape: (typeof SHAPES)['library'], countPerClient: number): Promise<BurstResult> => {
    // The tags give every row the same two slots.
    const keys = [`{counter}${name}`, `{list}${name}`] as const;
    return runBurst(NODE_JS_PLATFORM, { ...shape, addresses, keys, countPerClient, soloCount: SOLO_COUNT });
  };
  await run('warm-up', SHAPES.library, 1);
  const rows: Row[] = [];
  for (const name of options.rows) rows.push({ name, ...(await run(name, SHAPES[name], Math.ceil(count / clients))) });
  await Promise.all(ring.servers.map((server) => server.stop()));
  process.stdout.write(machineText(machine, `Node ${process.version}, ${ringText(RING)}`));
  process.stdout.write(renderTable(HEADING, rows.map(cellsOf)));
  for (const { name, errors } of rows) if (errors.length > 0) console.log(`${name}: ${errors[0]}`);
  writeResult(options.jsonFile, { bench: 'burst', machine, rows });
}

function cellsOf({ name, soloPerSecond, burstPerSecond, attemptsPerCommit, longestWaitMs, errors }: Row): string[] {
  return [
    name,
    soloPerSecond.toFixed(0),
    burstPerSecond.toFixed(0),
    (burstPerSecond / soloPerSecond).toFixed(2),
    attemptsPerCommit.toFixed(1),
    longestWaitMs.toFixed(0),
    String(errors.length),
  ];
}
