/**
 * The servers and results of one run. Each measurement gets a new server, and only one runs at a time, so that the
 * background work of one does not slow down another.
 */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import postgres, { type Sql } from 'postgres';
import { findPostgres, startPostgres } from '../contenders/postgres.ts';
import { startKvrocks } from '../contenders/redis.ts';
import { findServer, redisPrograms } from '../contenders/redis-programs.ts';
import { startTorc } from '../contenders/torc.ts';
import { readMetrics, readResidentBytes } from '../counters.ts';
import { mainFileOf } from '../ring.ts';
import { freePort, type ServerProcess, totalCpuMs } from '../server-process.ts';
import { mebibytesText } from '../text.ts';
import type { SearchOptions } from './options.ts';
import type { Report } from './result.ts';
import { WRITERS } from './writes.ts';

/** A server is idle if it uses less than `cpuMs` in `intervalMs`. */
const IDLE = { cpuMs: 100, intervalMs: 1000, maxWaitMs: 120_000 };

type ServerName = SearchOptions['servers'][number];

/** The measurement for each server that takes part in a comparison. */
interface Measurements {
  readonly torc: (port: number, report: Report) => Promise<void>;
  readonly kvrocks?: (port: number, report: Report) => Promise<void>;
  readonly postgres?: (database: { readonly sql: Sql; readonly url: string }, report: Report) => Promise<void>;
}

export class SearchRun {
  readonly options: SearchOptions;
  readonly rows: object[] = [];
  /** The versions of the chosen servers that are installed. */
  readonly software: Map<ServerName, string> = new Map();
  readonly #folder: string;
  #running: ServerProcess[] = [];

  constructor(options: SearchOptions, dataRoot: string) {
    this.options = options;
    this.#folder = join(dataRoot, 'server');
    const finders = {
      torc: () => ({ software: `Node ${process.version}` }),
      kvrocks: () => findServer(redisPrograms(options), 'kvrocks'),
      postgres: () => findPostgres(options.postgres),
    };
    for (const name of options.servers) {
      const found = finders[name]();
      if ('missing' in found) console.log(`${name} is skipped: ${found.missing}`);
      else this.software.set(name, found.software);
    }
  }

  async compare(subject: string, memoryMiB: number, measurements: Measurements): Promise<void> {
    console.log(`\n${subject}`);
    for (const server of this.software.keys()) {
      const report: Report = (title, { figures, text }) => {
        console.log(`  ${server}, ${title}: ${text}`);
        this.rows.push({ subject, server, title, ...figures });
      };
      if (server === 'torc') await this.#onTorc(memoryMiB, measurements.torc, report);
      if (server === 'kvrocks' && measurements.kvrocks) await this.#onKvrocks(measurements.kvrocks, report);
      if (server === 'postgres' && measurements.postgres) {
        await this.#onPostgres(memoryMiB, measurements.postgres, report);
      }
    }
  }

  /** Waits for the flushes and merges that a load has left to the running server. */
  async settle(): Promise<void> {
    for (let waitedMs = 0; waitedMs < IDLE.maxWaitMs; waitedMs += IDLE.intervalMs) {
      const beganCpuMs = totalCpuMs(this.#running);
      await sleep(IDLE.intervalMs);
      if (totalCpuMs(this.#running) - beganCpuMs < IDLE.cpuMs) return;
    }
  }

  async #onTorc(memoryMiB: number, measure: Measurements['torc'], report: Report): Promise<void> {
    const metricsPort = await freePort();
    const flags = ['--memory', `${memoryMiB}mb`, '--metrics-port', String(metricsPort)];
    await using server = this.#temporary(await startTorc(this.options.torcMain ?? mainFileOf(), this.#folder, flags));
    await measure(server.port, report);
    const stallMs = 1000 * ((await readMetrics(metricsPort))['torc_event_loop_longest_stall_seconds'] ?? 0);
    const peakBytes = readResidentBytes(server.pid).peak;
    const text = `peak ${mebibytesText(peakBytes)}, longest stall ${stallMs.toFixed(0)} ms`;
    report('process', { figures: { peakBytes, stallMs }, text });
  }

  async #onKvrocks(measure: Required<Measurements>['kvrocks'], report: Report): Promise<void> {
    await using server = this.#temporary(await startKvrocks(redisPrograms(this.options).kvrocks, true, this.#folder));
    await measure(server.port, report);
  }

  async #onPostgres(memoryMiB: number, measure: Required<Measurements>['postgres'], report: Report): Promise<void> {
    await using server = this.#temporary(await startPostgres(this.options.postgres, this.#folder, memoryMiB));
    const sql = postgres(server.url, { max: WRITERS });
    await measure({ sql, url: server.url }, report).finally(() => sql.end({ timeout: 1 }));
  }

  #temporary<Server extends ServerProcess>(server: Server): Server & AsyncDisposable {
    this.#running = [server];
    const remove = async (): Promise<void> => {
      await server.stop();
      rmSync(this.#folder, { recursive: true, maxRetries: 5 });
    };
    return { ...server, [Symbol.asyncDispose]: remove };
  }
}
