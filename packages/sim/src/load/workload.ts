/** The requests of a load, and the check that the stored data agrees with their replies. */
import { GAVE_UP, LoadConnection, type LoadTarget, numberOf, RECONNECT_MS } from './load-connection.ts';

/** Runs commands whose replies are numbers. */
export type NumberReader = (commands: readonly (readonly string[])[]) => Promise<number[]>;

export interface Workload {
  /** Runs one request. Resolves to its error code if it fails. */
  request(connection: LoadConnection): Promise<string | undefined>;
  /** Runs a consumer until its connection is closed. */
  runWorker?(connection: LoadConnection, target: LoadTarget, onError: (code: string) => void): Promise<void>;
  /** Returns the differences between the stored data and the replies. No request may be pending. */
  check(read: NumberReader): Promise<string[]>;
  /** Reports the requests that have started after their clients had left. The ring may still be busy. */
  findLateStarts?(read: NumberReader, nowMs: () => number): Promise<string[]>;
}

const READ_BATCH = 100;
const MAX_REPORTED = 3;

export function storedDataViolations(target: LoadTarget, workloads: readonly Workload[]): Promise<string[]> {
  return withReader(target, async (read) => {
    const violations: string[] = [];
    for (const workload of workloads) violations.push(...(await workload.check(read)).slice(0, MAX_REPORTED));
    return violations;
  });
}

export async function lateStartViolations(target: LoadTarget, workload: Workload): Promise<string[]> {
  if (workload.findLateStarts === undefined) return [];
  return withReader(target, async (read) => (await workload.findLateStarts?.(read, () => target.nowMs())) ?? []);
}

async function withReader(target: LoadTarget, judge: (read: NumberReader) => Promise<string[]>): Promise<string[]> {
  const connection = new LoadConnection(target, 0);
  await target.sleep(RECONNECT_MS);
  let failure = (await connection.send([['TORC.LEVEL', 'READ', 'strict']])).error;
  const read: NumberReader = async (commands) => {
    const numbers: number[] = [];
    for (let at = 0; at < commands.length && failure === undefined; at += READ_BATCH) {
      const { replies, error } = await connection.send(commands.slice(at, at + READ_BATCH));
      failure = error;
      numbers.push(...replies.map(numberOf));
    }
    return numbers;
  };
  const violations = await judge(read);
  connection.close();
  return failure === undefined ? violations : [`reading the stored data failed: ${failure}`];
}

/** Bounds the number of atomic requests that have taken effect. */
export class EffectCount {
  #acknowledged = 0;
  #uncertain = 0;

  record(error: string | undefined): void {
    if (error === undefined) this.#acknowledged += 1;
    else if (error === 'UNKNOWN' || error === 'disconnected' || error === GAVE_UP) this.#uncertain += 1;
  }

  check(name: string, stored = 0): string[] {
    if (stored >= this.#acknowledged && stored <= this.#acknowledged + this.#uncertain) return [];
    return [`${name} is ${stored} after ${this.#acknowledged} acknowledged and ${this.#uncertain} uncertain requests`];
  }
}
