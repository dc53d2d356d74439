/** Readers of the change feeds of the databases that the other clients write to, and an operator who restarts one. */
import { createBurstPacer } from '../bursts.ts';
import type { SimRandom } from '../../random.ts';
import { cacheDatabaseOf, FLUSHED_DB, LWW_DB, SIBLING_VALUES_DB } from '../buckets.ts';
import type { ClusterWorld } from '../cluster-world.ts';
import type { ClusterPlan } from '../plan.ts';
import { CopyKeeper } from './copy-keeper.ts';
import { EntryChecker, succeeds } from './entry-checker.ts';
import type { FeedRun } from './feed-client.ts';
import { ReportedCuts } from './reported-cuts.ts';
import { WakeUpChecker } from './wake-up-checker.ts';

const KEEP_SECONDS = [20, 600, 86_400, 86_400];
const STOP_CHANCE = 0.002;
/** After healing, a reader has this many polls, a second apart, to pass two audits. */
const FINAL_POLLS = 120;
/** A round of waiting readers takes as long as many other operations. */
const WAITING_CHANCE = 0.1;
/** Other waiting readers cause reads that hide a lost wake-up, so some rounds run alone. */
const FINAL_WAITING_ROUNDS = 8;

export class FeedWorkload {
  readonly #plan: ClusterPlan;
  readonly #run: FeedRun;
  readonly #random: SimRandom;
  readonly #keepers: readonly CopyKeeper[];
  readonly #wakeUps: WakeUpChecker;

  constructor(plan: ClusterPlan, world: ClusterWorld, random: SimRandom) {
    const { eviction, flushes } = plan.workload;
    const databases = [
      LWW_DB,
      ...(flushes === undefined ? [] : [FLUSHED_DB]),
      ...(eviction === undefined ? [] : [cacheDatabaseOf(plan.shape)]),
    ];
    if (databases.length === 1) databases.push(SIBLING_VALUES_DB);
    this.#plan = plan;
    this.#run = {
      world,
      keepSeconds: random.pick(KEEP_SECONDS),
      violations: [],
      stops: 0,
      reportedCuts: new ReportedCuts(world),
    };
    this.#random = random;
    this.#wakeUps = new WakeUpChecker(this.#run, random.fork('wake-ups'));
    this.#keepers = databases.map((db) => new CopyKeeper(this.#run, db, random.fork(`copy ${db}`)));
  }

  async run(): Promise<void> {
    const checker = new EntryChecker(this.#run, this.#random.fork('entries'));
    const repeat = async (name: string, step: () => Promise<void>): Promise<void> => {
      for (const wait = this.#pacerOf(name); await wait();) await step();
    };
    await Promise.all([
      ...this.#keepers.map((keeper) => keeper.run(this.#pacerOf(`copy ${keeper.client.db}`))),
      repeat('writer', () => checker.write()),
      repeat('reader', () => checker.read()),
      repeat('waiting', async () =>
        this.#random.chance(WAITING_CHANCE) ? this.#wakeUps.runRound('faults') : undefined,
      ),
      repeat('operator', () => this.#sometimesStop()),
    ]);
  }

  /** Call when the ring has healed. */
  async checkFinalState(): Promise<string[]> {
    const { reportedCuts, violations, world } = this.#run;
    for (const keeper of this.#keepers) {
      const wanted = keeper.passedAudits + 2;
      let polls = 0;
      const wait = async (): Promise<boolean> => {
        await world.sleep(1000);
        return (polls += 1) < FINAL_POLLS && keeper.passedAudits < wanted;
      };
      await world.settle(keeper.run(wait, true));
      if (keeper.passedAudits < wanted) violations.push(`the copy of database ${keeper.client.db} does not converge`);
    }
    for (let round = 0; round < FINAL_WAITING_ROUNDS; round += 1) await world.settle(this.#wakeUps.runRound('healed'));
    reportedCuts.close();
    return [...new Set(violations)].map((what) => `change feed: ${what}`);
  }

  /** The readers start the feed again. */
  async #sometimesStop(): Promise<void> {
    if (!this.#random.chance(STOP_CHANCE)) return;
    this.#run.stops += 1;
    await succeeds(this.#random.pick(this.#keepers).client.send([['TORC.FEED', 'STOP']]));
    this.#run.stops += 1;
  }

  /** Returns a function that keeps to the bursts of the other clients, and resolves to false after the last step. */
  #pacerOf(name: string): () => Promise<boolean> {
    const { workload } = this.#plan;
    const [{ world }, random, operations] = [this.#run, this.#random.fork(name), workload.feeds?.operations ?? 0];
    const untilDue = createBurstPacer(world, workload, random, operations, 2 * workload.pace.pauseMs);
    let done = 0;
    return async () => {
      if (done >= operations) return false;
      await untilDue(done++);
      return true;
    };
  }
}
