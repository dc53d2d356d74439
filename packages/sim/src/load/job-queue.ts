/**
 * A job queue like BullMQ without a hash tag. Its scripts declare the queue's shared keys, and build the name of each
 * job's hash. Idle workers wait in a blocking pop.
 *
 * A request adds a job, and ends when a worker has finished that job. So a ring that only accepts jobs has no
 * throughput. Workers repeat a failed script, which takes the place of a real queue's search for stalled jobs.
 */
import { type LoadConnection, type LoadTarget, numberOf, RECONNECT_MS } from './load-connection.ts';
import { EffectCount, type NumberReader, type Workload } from './workload.ts';

const ADD = scriptCall(
  ['wait', 'id', 'marker', 'events'],
  `local id = redis.call('INCR', KEYS[2])
redis.call('HSET', 'queue:' .. id, 'data', ARGV[1])
redis.call('LPUSH', KEYS[1], id)
redis.call('ZADD', KEYS[3], id, id)
redis.call('XADD', KEYS[4], 'MAXLEN', '~', 100, '*', 'waiting', id)`,
);

const TAKE = scriptCall(
  ['wait', 'active', 'events'],
  `local id = redis.call('HGET', KEYS[2], ARGV[1]) or redis.call('RPOP', KEYS[1])
if not id then return 0 end
redis.call('HSET', KEYS[2], ARGV[1], id)
redis.call('HINCRBY', 'queue:' .. id, 'attempts', 1)
redis.call('XADD', KEYS[3], '*', 'active', id)
return redis.call('HGET', 'queue:' .. id, 'data')`,
);

const FINISH = scriptCall(
  ['active', 'completed', 'events'],
  `local id = redis.call('HGET', KEYS[1], ARGV[1])
if not id then return end
redis.call('HDEL', KEYS[1], ARGV[1])
redis.call('INCRBY', KEYS[2], redis.call('DEL', 'queue:' .. id))
redis.call('XADD', KEYS[3], '*', 'completed', id)`,
);

export class JobQueue implements Workload {
  readonly #added = new EffectCount();
  /** Ends the request of each unfinished job, by the job's data. */
  readonly #unfinished = new Map<number, () => void>();
  readonly #violations: string[] = [];
  #serial = 0;
  #claimCount = 0;

  async request(connection: LoadConnection): Promise<string | undefined> {
    const job = (this.#serial += 1);
    const finished = new Promise<void>((resolve) => void this.#unfinished.set(job, resolve));
    const { error } = await connection.send([[...ADD, String(job)]]);
    this.#added.record(error);
    if (error === undefined) await finished;
    return error;
  }

  async runWorker(connection: LoadConnection, target: LoadTarget, onError: (code: string) => void): Promise<void> {
    const runScript = async (call: readonly string[]): Promise<number> => {
      while (!connection.isClosed) {
        const { replies, error } = await connection.send([call]);
        if (error === undefined) return numberOf(replies[0]);
        onError(error);
        await target.sleep(RECONNECT_MS);
      }
      return 0;
    };
    while (!connection.isReady && !connection.isClosed) await target.sleep(RECONNECT_MS);
    while (!connection.isClosed) {
      const { replies, error } = await connection.send([['BZPOPMIN', 'queue:marker', '5']]);
      if (replies[0] === null) continue;
      // A failed pop may have consumed a marker, so the worker looks for a job then too.
      if (error !== undefined) onError(error);
      const claim = String((this.#claimCount += 1));
      const job = await runScript([...TAKE, claim]);
      if (job === 0) continue;
      await runScript([...FINISH, claim]);
      this.#unfinished.get(job)?.();
      if (!this.#unfinished.delete(job)) this.#violations.push(`job ${job} was given to two workers`);
    }
  }

  async check(read: NumberReader): Promise<string[]> {
    const [added, completed, waiting = 0, active = 0] = await read([
      ['GET', 'queue:id'],
      ['GET', 'queue:completed'],
      ['LLEN', 'queue:wait'],
      ['HLEN', 'queue:active'],
    ]);
    const finished = this.#serial - this.#unfinished.size;
    const violations = [...this.#violations, ...this.#added.check('the number of jobs', added)];
    if (completed !== finished || added !== finished + waiting + active) {
      const stored = `${completed} completed, ${waiting} waiting and ${active} active`;
      violations.push(`workers have finished ${finished} of ${added} jobs, but the queue has ${stored}`);
    }
    return violations;
  }
}

function scriptCall(keys: readonly string[], source: string): readonly string[] {
  return ['EVAL', source, String(keys.length), ...keys.map((key) => `queue:${key}`)];
}
