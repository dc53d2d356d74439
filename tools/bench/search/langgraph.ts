/** The part `langgraph`: runs `langgraph-driver.py` with the checkpointers for Redis and for PostgreSQL. */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { pythonEnvironment } from '@torc/testkit/python-environment';
import { root } from '../../root.ts';
import { latencyResult, rateResult, type Report } from './result.ts';
import type { SearchRun } from './search-run.ts';

const STATE_BYTES = 32 * 1024;
const DATA_PER_MEMORY = 10;
const TESTED_REQUIREMENTS = join(root, 'tests/process/clients/python-search/requirements.txt');
const POSTGRES_REQUIREMENTS = [
  'langgraph-checkpoint-postgres==3.3.1',
  'psycopg==3.3.11',
  'psycopg-binary==3.3.11',
  'psycopg-pool==3.3.4',
];

interface DriverOutput {
  readonly writingMs: number;
  readonly readsMs: readonly number[];
  readonly resumesMs: readonly number[];
}

export async function measureLangGraph(run: SearchRun): Promise<void> {
  const { langgraphMemoryMiB, seconds } = run.options;
  const { folder, missing } = pythonEnvironment('bench-langgraph', requirements());
  if (missing !== false) {
    console.log(`langgraph is skipped: ${missing}`);
    return;
  }
  const threads = Math.ceil((DATA_PER_MEMORY * langgraphMemoryMiB * 2 ** 20) / STATE_BYTES);
  const drive = async (url: string, report: Report): Promise<void> => {
    const args = [join(import.meta.dirname, 'langgraph-driver.py'), ...[threads, STATE_BYTES, seconds].map(String)];
    const options = { env: { ...process.env, CHECKPOINTER_URL: url }, maxBuffer: 2 ** 26 };
    const { stdout } = await promisify(execFile)(join(folder, 'bin', 'python'), args, options);
    const { writingMs, readsMs, resumesMs } = JSON.parse(stdout) as DriverOutput;
    report('steps', rateResult(threads, writingMs));
    report("reading an old thread's state", latencyResult(readsMs));
    report('resuming an old thread for a step', latencyResult(resumesMs));
  };
  await run.compare(`${threads} LangGraph threads of ${STATE_BYTES} bytes`, langgraphMemoryMiB, {
    torc: (port, report) => drive(`redis://127.0.0.1:${port}`, report),
    postgres: ({ url }, report) => drive(url, report),
  });
}

/** The versions of the client tests, without two unused libraries whose declared requirements conflict with them. */
function requirements(): string[] {
  const tested = readFileSync(TESTED_REQUIREMENTS, 'utf8').trim().split('\n');
  return [...tested.filter((line) => !/^(langchain-redis|redis-om)==/.test(line)), ...POSTGRES_REQUIREMENTS];
}
