/** TORC.BUDGETS: every member's account of its budgets and evictions. The field names are public API. */
import { jsonOrErrorReply } from '@torc/commands/admin/ring/json-reply';
import type { BudgetReport } from '@torc/node/eviction/budget-report';
import type { ServerCommandCall, ServerCommandTableRow } from './server-info.ts';

export type { ReportedBudget } from '@torc/node/eviction/budget-report';

export interface MemberBudgets extends BudgetReport {
  /** Changes when the node restarts, which resets its totals. */
  readonly runId: string;
}

export interface BudgetSurvey {
  /** Those that answered, beginning with the node that was asked. */
  readonly members: readonly MemberBudgets[];
}

/** The fields of a `MemberHealthReport` that this command uses. */
interface PeerReport {
  readonly runId: string;
  readonly details?: { readonly budgets: BudgetReport };
}

export const torcBudgetsCommand: ServerCommandTableRow = {
  name: 'torc.budgets',
  isInternal: true,
  flags: ['stale', 'no_multi', 'noscript'],
  since: '0.4.0',
  summary: 'Returns the budgets, live bytes and evictions of all members, as JSON; used by imports and restores.',
  complexity: 'O(P) with P partitions',
  run: (call) => jsonOrErrorReply({ members: [ownBudgets(call)] } satisfies BudgetSurvey)(call.reply),
  async onRing(call, ring) {
    const members = [ownBudgets(call)];
    const others = ring.members.filter(({ actor }) => actor !== ring.actor);
    for (const answer of await Promise.all(others.map(({ actor }) => ring.reports.ask(actor, true)))) {
      if (typeof answer === 'string') continue;
      const { runId, details } = JSON.parse(new TextDecoder().decode(answer)) as PeerReport;
      if (details !== undefined) members.push({ runId, ...details.budgets });
    }
    return jsonOrErrorReply({ members } satisfies BudgetSurvey);
  },
};

function ownBudgets({ node, server }: ServerCommandCall): MemberBudgets {
  return { runId: server.runId, ...node.evictor.budgetReport() };
}
