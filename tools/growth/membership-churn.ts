/**
 * Makes a series of membership changes. During every third change, it kills the affected node or another one with `kill
 * -9`.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Random } from '@torc/base/ports/random';
import type { MembershipChangeStatus } from '@torc/server/status';
import type { TorcProcess } from '@torc/testkit/processes/torc-process';
import type { TorcRing } from '@torc/testkit/processes/torc-ring';

const MIN_MEMBERS = 3;
const MAX_MEMBERS = 6;
const KILL_EVERY = 3;
const MAX_DOWN_MS = 1500;

interface Step {
  /** The shell command that starts the membership change. */
  readonly line: string;
  /** The node that this membership change moves replicas to or from. */
  readonly subject: TorcProcess;
  readonly arrives?: TorcProcess;
  readonly leaves?: TorcProcess;
}

export class MembershipChurn {
  readonly #ring: TorcRing;
  readonly #random: Random;
  readonly #weights = new Map<TorcProcess, number>();

  constructor(ring: TorcRing, random: Random) {
    this.#ring = ring;
    this.#random = random;
  }

  /** Makes the change with this 1-based number, waits for it to finish, and returns a one-line summary. */
  async make(number: number): Promise<string> {
    const ring = this.#ring;
    const isKilled = number % KILL_EVERY === 0;
    const { line, subject, arrives, leaves } = await this.#step(isKilled);
    const { change } = JSON.parse((await ring.run(`${line} --yes --no-wait --json`)).text) as {
      change: MembershipChangeStatus;
    };
    await arrives?.ready();
    const others = ring.nodes.filter((node) => node !== subject);
    const victim = number % (2 * KILL_EVERY) === 0 ? subject : this.#pick(others);
    const killed = isKilled ? await this.#killInTheMiddle(victim, change) : '';
    const { text } = await ring.run(`torc moves ${change.id} --wait`);
    if (leaves?.exitStatus === 'SIGKILL') ring.forget(leaves);
    else if (leaves !== undefined) await ring.waitUntilRemoved(leaves);
    return `${text.trim().split('\n').at(-1)}${killed}`;
  }

  async #step(isKilled: boolean): Promise<Step> {
    const { nodes } = this.#ring;
    const kinds = [
      ...(nodes.length < MAX_MEMBERS ? ['add', 'add'] : []),
      ...(nodes.length > MIN_MEMBERS ? ['remove', 'remove', 'weight'] : []),
      'replace',
    ];
    const [kind, old] = [this.#pick(kinds), this.#pick(nodes)];
    if (kind === 'remove') return { line: `torc remove ${old.name}`, subject: old, leaves: old };
    if (kind === 'weight') {
      this.#weights.set(old, this.#weights.get(old) === 2 ? 1 : 2);
      return { line: `torc weight ${old.name} ${this.#weights.get(old)}`, subject: old };
    }
    const arrives = await this.#ring.standby(this.#freeName());
    const at = `127.0.0.1:${arrives.port}`;
    if (kind === 'add') return { line: `torc add ${at}`, subject: arrives, arrives };
    // Kill the node that is being replaced. Skip this if `isKilled` is set, which means that the test will kill a node
    // later, in the middle of this change. With two nodes down at once, some partitions would have no majority.
    if (!isKilled) await old.kill();
    return { line: `torc replace ${old.name} ${at}`, subject: arrives, arrives, leaves: old };
  }

  /**
   * Kills `victim` in the middle of a membership change, after a random fraction of the change's replicas have moved.
   * Then restarts it.
   */
  async #killInTheMiddle(victim: TorcProcess, { id, replicas }: MembershipChangeStatus): Promise<string> {
    const wanted = replicas * (0.3 + 0.6 * this.#random.fraction());
    let left = replicas;
    while (left > wanted) {
      await sleep(20);
      left = (await this.#ring.changes()).find((change) => change.id === id)?.replicasLeft ?? left;
    }
    await victim.kill();
    await sleep(this.#random.below(MAX_DOWN_MS));
    await victim.beginRestart();
    // Wait for the restarted node to become ready. If the node was leaving the ring, its removal may have completed
    // while it was down, and it will never become ready. Ignore the error in that case; the removal is verified later.
    await victim.ready().catch((error: unknown) => {
      if (!victim.output.includes('was removed from')) throw error;
    });
    return ` kill -9 of ${victim.name} with ${left} replicas left to move.`;
  }

  /** Returns the lowest unused name. Names are reused, as in a StatefulSet. */
  #freeName(): string {
    for (let number = 1; ; number += 1) {
      if (this.#ring.nodes.every(({ name }) => name !== `n${number}`)) return `n${number}`;
    }
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#random.below(choices.length)] as T;
  }
}
