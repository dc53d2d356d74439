/**
 * The steps common to all membership changes: show the plan, ask for confirmation, apply it, and wait for completion.
 */
import process from 'node:process';
import type { StartedMembershipChange, RefusedTopologyChange, ChangePlanWithDuration } from '@torc/server/status';
import type { NodeConnectionFlags } from '../flags/node-flags.ts';
import { confirm } from '../confirm.ts';
import { printJson } from '../print-json.ts';
import { sendAdminCommandForJson, MembershipChangePoller } from './ask-changes.ts';
import { changeResultText, changesStartedText, isChangeInProgress } from './change-text.ts';
import { waitForChanges } from './wait-for-changes.ts';
import { changePlanText } from './plan-text.ts';

export interface MembershipChangeFlags extends NodeConnectionFlags {
  readonly yes: boolean;
  readonly dryRun: boolean;
  readonly wait: boolean;
}

/**
 * One kind of membership change. `command` is the server command for it, which has the subcommands `PLAN` and `APPLY`.
 */
interface ChangeKind<Plan> {
  readonly command: string;
  /** Extra text to print below the plan. */
  moreText(plan: Plan): string;
}

const OF_MEMBERS: ChangeKind<ChangePlanWithDuration> = { command: 'TORC.CHANGE', moreText: () => '' };

/**
 * Plans, confirms and applies a membership change, and returns the exit code. `order` holds the arguments that follow
 * the server subcommand `PLAN` or `APPLY`.
 */
export async function runMembershipChange<Plan extends ChangePlanWithDuration>(
  order: readonly string[],
  flags: MembershipChangeFlags,
  kind: ChangeKind<Plan> = OF_MEMBERS,
): Promise<number> {
  const { json, dryRun, yes, wait } = flags;
  const say = (text: string): void => {
    if (!json) process.stdout.write(text);
  };
  const plan = await sendAdminCommandForJson<Plan>(flags, kind.command, 'PLAN', ...order);
  if ('refused' in plan) return printMembershipChangeRefusal(plan, json);
  say(changePlanText(plan, Date.now()) + kind.moreText(plan));
  const shards = dryRun || yes || json ? [] : await askWhichToShard(order, plan);
  if (shards !== undefined && shards.length > 0)
    return runMembershipChange([...order, 'SHARDED', shards.join()], flags, kind);
  if (dryRun || shards === undefined || !(yes || (!json && (await confirm('Proceed?')) === true))) {
    if (json) printJson({ plan, change: null });
    const hint =
      dryRun || (process.stdin.isTTY && !json) ? '' : ' To start the change without confirmation, add --yes.';
    if (!dryRun) process.stderr.write(`Nothing was changed.${hint}\n`);
    return dryRun ? 0 : 1;
  }
  if (!yes && !plan.isDead) {
    // The confirmation does not cover the hints of a member that has become unreachable during the prompt.
    const again = await sendAdminCommandForJson<Plan>(flags, kind.command, 'PLAN', ...order);
    const message = 'a leaving member has become unreachable: run the command again, and check its new plan';
    if (!('refused' in again) && again.isDead)
      return printMembershipChangeRefusal({ refused: 'unavailable', message }, json);
  }
  const list = new MembershipChangePoller(flags);
  if (wait) await list.discoverMembers();
  const begun = await sendAdminCommandForJson<StartedMembershipChange>(flags, kind.command, 'APPLY', ...order);
  if ('refused' in begun) return printMembershipChangeRefusal(begun, json);
  const { others = [], ...first } = begun;
  const started = [first, ...others];
  if (started.some(isChangeInProgress)) say(`${changesStartedText(started)}\n`);
  // Refresh the members' addresses: after the change, a newly added member may be the only one left to poll for
  // progress.
  if (wait) await list.discoverMembers().catch(() => undefined);
  const changes = wait ? await waitForChanges(list, started) : started;
  if (json) printJson({ plan, change: changes[0], ...(others.length > 0 && { changes }) });
  for (const change of changes) if (!isChangeInProgress(change)) say(`${changeResultText(change)}\n`);
  return changes.some(({ state }) => state === 'cancelled') ? 1 : 0;
}

export function printMembershipChangeRefusal(refusal: RefusedTopologyChange, json: boolean): number {
  if (json) printJson(refusal);
  process.stderr.write(`torc: refused: ${refusal.message}\n`);
  return 1;
}

/**
 * Asks about each database that an addition would leave unsharded, unless the order has chosen the layouts. Returns
 * `undefined` if the user aborts.
 */
async function askWhichToShard(order: readonly string[], plan: ChangePlanWithDuration): Promise<number[] | undefined> {
  if (order[0] !== 'ADD' || order.includes('SHARDED') || order.includes('UNSHARDED')) return [];
  const chosen: number[] = [];
  for (const db of plan.staysUnsharded?.databases ?? []) {
    const answer = await confirm(`Shard database ${db}, so that it spreads over all nodes?`);
    if (answer === undefined) return undefined;
    if (answer) chosen.push(db);
  }
  return chosen;
}
