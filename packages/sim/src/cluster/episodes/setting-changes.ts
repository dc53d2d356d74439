/**
 * Changes a ring-wide setting while a member is down or cut off. For the default levels and the users it checks:
 *
 * 1. Once the member that made a change reports no pending members, every member applies that change or a later one.
 *    A member that has since joined or lost data is exempt until the ring has healed.
 * 2. After healing, all members agree, on the last successful change or a later one.
 *
 * The removal of an eviction policy is judged by the checkers of the eviction workload.
 */
import { type Level, levelText } from '@torc/base/consistency-level';
import { pendingSettings } from '@torc/control/status/pending-settings';
import type { SimRandom } from '../../random.ts';
import { SIBLING_VALUES_DB } from '../buckets.ts';
import type { ClusterWorld } from '../cluster-world.ts';
import type { EvictionWorkload } from '../eviction/eviction-workload.ts';
import type { Fault } from '../fault-plan.ts';
import { administer } from '../operator.ts';
import type { SimMember } from '../sim-member.ts';
import type { EpisodeHost } from './episode-host.ts';

const CUT_OFF_AFTER_RESTART_MS = 1500;
/** How long the members are watched after the absent one is back. */
const AFTERMATH_MS = 1500;
const LOOK_EVERY_MS = 100;
const AGREED_WITHIN_MS = 10_000;
const WRITE_LEVELS: readonly Level[] = ['strict', 'one', 'quorum'];
const USER = 'app';

interface Setting {
  readonly document: 'levels' | 'users';
  /** The value of change number `n`, and the command that sets it. */
  change(n: number): { readonly value: string; readonly command: readonly string[] };
  valueAt(member: SimMember): string | undefined;
}

/** The database's clients all choose their own levels. */
const LEVELS: Setting = {
  document: 'levels',
  change(n) {
    const value = levelText(WRITE_LEVELS[n % WRITE_LEVELS.length] as Level);
    return { value, command: ['TORC.DB', 'LEVELS', String(SIBLING_VALUES_DB), 'WRITE', value] };
  },
  valueAt: ({ running }) => running.node.levels.ofDatabase(SIBLING_VALUES_DB).write?.toString(),
};

const USERS: Setting = {
  document: 'users',
  change: (n) =>
    n % 3 === 2
      ? { value: 'deleted', command: ['ACL', 'DELUSER', USER] }
      : { value: `~key${n}`, command: ['ACL', 'SETUSER', USER, 'reset', `~key${n}`] },
  valueAt: ({ server }) => /~key\d+/.exec(server?.resp.info.access.users.lines.join() ?? '')?.[0] ?? 'deleted',
};

export class SettingChanges {
  readonly #world: ClusterWorld;
  readonly #random: SimRandom;
  readonly #eviction: EvictionWorkload | undefined;
  readonly #histories: Readonly<Record<'level-change' | 'user-change', SettingHistory>>;
  #episode: Promise<void> | undefined;

  constructor(world: ClusterWorld, random: SimRandom, eviction: EvictionWorkload | undefined) {
    this.#world = world;
    this.#random = random;
    this.#eviction = eviction;
    this.#histories = {
      'level-change': new SettingHistory(LEVELS, world),
      'user-change': new SettingHistory(USERS, world),
    };
  }

  /** Does nothing during an earlier change, so that the changes have an order. */
  changeWhileAway(host: EpisodeHost, fault: Fault, kind: SettingChangeKind, away: SimMember): void {
    if (this.#episode !== undefined || (kind === 'policy-change' && this.#eviction === undefined)) return;
    const { network, scheduler, slack } = this.#world;
    const cutOff = (lastsMs: number): void => host.hold({ ...fault, lastsMs }, network.isolate([away.host]).heal);
    if (fault.ms < 0) cutOff(fault.lastsMs);
    else {
      away.crash('process');
      host.hold(fault, () => {
        if (!host.isHealed()) cutOff(CUT_OFF_AFTER_RESTART_MS);
        void away.start();
      });
    }
    const untilMs = scheduler.nowMs() + fault.lastsMs + CUT_OFF_AFTER_RESTART_MS + AFTERMATH_MS;
    const isOver = (): boolean => host.isHealed() || scheduler.nowMs() >= untilMs;
    const episode = Promise.all([
      this.#change(host, fault, kind, away, isOver),
      kind === 'policy-change' && this.#eviction?.runUntil(isOver, this.#random),
    ]);
    this.#episode = slack.during(episode).then(() => (this.#episode = undefined));
  }

  async rest(): Promise<void> {
    await this.#episode;
  }

  /** Call when the ring has healed. */
  async checkFinalState(): Promise<string[]> {
    const problems = (): string[] => Object.values(this.#histories).flatMap((one) => one.finalProblem() ?? []);
    for (let waitedMs = 0; problems().length > 0 && waitedMs < AGREED_WITHIN_MS; waitedMs += LOOK_EVERY_MS) {
      this.#world.slack.wake();
      await this.#world.pass(LOOK_EVERY_MS);
    }
    return problems().map((what) => `after healing: ${what}`);
  }

  async #change(
    host: EpisodeHost,
    fault: Fault,
    kind: SettingChangeKind,
    away: SimMember,
    isOver: () => boolean,
  ): Promise<void> {
    const world = this.#world;
    await world.sleep(this.#random.fraction() * fault.lastsMs * 0.8);
    const others = world.members.filter((one) => one !== away && one.member !== undefined);
    if (others.length === 0 || isOver()) return;
    const at = this.#random.pick(others);
    const history = kind === 'policy-change' ? undefined : this.#histories[kind];
    const isMade = await (history?.change(at) ?? this.#eviction?.togglePolicy(at));
    world.trace.note(() => `${kind} at ${at.id}: ${isMade === true ? 'done' : 'failed'}`);
    if (isMade === true) host.count(fault);
    for (; history !== undefined && !isOver(); await world.sleep(LOOK_EVERY_MS)) {
      const problem = history.observe();
      if (problem !== undefined) return host.reportViolation(problem);
    }
  }
}

type SettingChangeKind = 'level-change' | 'policy-change' | 'user-change';

interface SuccessfulChange {
  readonly index: number;
  readonly at: SimMember;
  readonly beganMs: number;
}

class SettingHistory {
  readonly #setting: Setting;
  readonly #world: ClusterWorld;
  /** The value of each change that was requested. One that failed may still take effect. */
  readonly #values: string[] = [];
  #lastSuccess: SuccessfulChange | undefined;
  /** The last change that was reported as complete, and the members at that time. */
  #lastComplete: (SuccessfulChange & { readonly members: readonly SimMember[] }) | undefined;

  constructor(setting: Setting, world: ClusterWorld) {
    this.#setting = setting;
    this.#world = world;
  }

  async change(at: SimMember): Promise<boolean> {
    const [index, beganMs] = [this.#values.length, this.#world.scheduler.nowMs()];
    const { value, command } = this.#setting.change(index);
    this.#values.push(value);
    const isMade = await administer(at, command);
    if (isMade) this.#lastSuccess = { index, at, beganMs };
    return isMade;
  }

  /** Checks that all members apply a change which is no longer reported as pending. */
  observe(): string | undefined {
    const { members, probe } = this.#world;
    const { document } = this.#setting;
    const last = this.#lastSuccess;
    if (last !== undefined && last.index !== this.#lastComplete?.index && this.#isReportedComplete(last)) {
      const listed = members.filter(({ actor }) => last.at.running.ring.others.includes(actor));
      this.#lastComplete = { ...last, members: [last.at, ...listed] };
      probe.reached(`judged: complete changes of ${document}`);
    }
    const complete = this.#lastComplete;
    const outdated = complete?.members.find(
      (one) => one.member !== undefined && one.lostAtMs < complete.beganMs && this.#predates(one, complete),
    );
    return outdated && `a change of the ${document} was reported as complete, but ${outdated.id} does not apply it`;
  }

  /** Checks that the healed ring agrees on the last successful change, or on a later one. */
  finalProblem(): string | undefined {
    const { members } = this.#world;
    const [last, { document }] = [this.#lastSuccess, this.#setting];
    const values = members.map((one) => this.#setting.valueAt(one));
    if (new Set(values).size > 1) return `the members have different ${document} [${values.join(' ')}]`;
    const isLost = last !== undefined && members.some((one) => this.#predates(one, last));
    return isLost ? `a successful change of the ${document} is lost` : undefined;
  }

  #isReportedComplete({ at: { lostAtMs, member }, beganMs }: SuccessfulChange): boolean {
    if (member === undefined || lostAtMs >= beganMs) return false;
    return pendingSettings(member).every(({ settings }) => settings !== this.#setting.document);
  }

  #predates(member: SimMember, { index }: SuccessfulChange): boolean {
    return !this.#values.includes(this.#setting.valueAt(member) ?? '', index);
  }
}
