/**
 * `npm run bench -- resp`: compares one Torc node with Redis, Valkey, Kvrocks and a parse-only baseline server, over
 * RESP, in one run on one machine. The table goes to stdout, progress to stderr, and every round's measurements to a
 * JSON file.
 */
import { join } from 'node:path';
import { targetConditions } from './targets.ts';
import { type ContenderName, productOf } from './contenders.ts';
import { describeMachine } from '../machine.ts';
import { findServer } from '../redis-programs.ts';
import { respReport } from './report.ts';
import type { RespOptions } from './options.ts';
import { measureWorkloads, type WorkloadResult } from './rounds.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import { checkTargets, summarise } from './summary.ts';

const keys = 100_000;

export async function benchResp(options: RespOptions): Promise<void> {
  const dataRoot = makeDataRoot(options.dataFolder);
  const say = (line: string): void => void process.stderr.write(`${line}\n`);
  const machine = describeMachine(dataRoot, options.programs.redis);
  const { rounds, seconds } = options;
  const plan = { ...options, ...findContenders(options), keys, connections: targetConditions.connections, say };
  const results: WorkloadResult[] = [];
  for (const valueBytes of options.sizes) {
    results.push(...(await measureWorkloads({ ...plan, dataRoot: join(dataRoot, String(valueBytes)) }, valueBytes)));
  }
  const rows = summarise(results);
  const verdicts = checkTargets(rows);
  process.stdout.write(respReport(plan, machine, rows, verdicts));
  const content = {
    bench: 'resp',
    machine,
    software: plan.software.join(', '),
    rounds,
    seconds,
    keys,
    connections: targetConditions.connections,
    rows,
    aims: verdicts,
    measurements: results,
  };
  writeResult(options.jsonFile, content);
  say(`numbers: ${options.jsonFile}`);
}

/** The contenders that can run here, and the versions of their programs. */
function findContenders(options: RespOptions): { servers: readonly ContenderName[]; software: readonly string[] } {
  const software = new Set<string>();
  const servers: ContenderName[] = [];
  for (const name of options.servers) {
    const product = productOf(name);
    const found = product === undefined ? undefined : findServer(options.programs, product);
    if (found !== undefined && 'missing' in found) {
      process.stdout.write(`${name} is skipped: ${found.missing}\n`);
      continue;
    }
    servers.push(name);
    if (found !== undefined) software.add(found.software);
  }
  if (servers.length === 0) throw new Error('none of the servers can run here');
  return { servers, software: [...software] };
}
