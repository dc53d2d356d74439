/** Runs a scenario, and prints the requests that succeeded in each phase and data centre, followed by the verdict. */
import process from 'node:process';
import { runScenario as carryOut, type PhaseRequestOutcomeCounts, SCENARIOS } from '@torc/sim/cluster/scenario-run';

/** Returns true if all expectations were met. */
export async function runScenario(name: string, isVerbose: boolean): Promise<boolean> {
  const scenario = SCENARIOS.find((one) => one.name === name);
  if (scenario === undefined) {
    process.stderr.write(`--scenario takes one of ${SCENARIOS.map((one) => one.name).join(', ')}, not ${name}\n`);
    return false;
  }
  const print = (line: string): void => void process.stdout.write(`${line}\n`);
  const { rows, violations, hash } = await carryOut(scenario, isVerbose ? print : undefined);
  print(`${scenario.name}: ${scenario.about}\n`);
  const dcs = [...new Set(scenario.plan.workload.clients.flatMap(({ dc }) => dc ?? []))].sort();
  for (const phase of scenario.phases) {
    print(`${phase.name} (${phase.fromMs / 1000} to ${phase.toMs / 1000} s)`);
    for (const dc of dcs) {
      const there = rows.filter((row) => row.phase === phase.name && row.dc === dc);
      for (const line of linesOf(there)) print(`  ${dc}  ${line}`);
    }
  }
  for (const violation of violations) print(`VIOLATION: ${violation}`);
  print(violations.length === 0 ? '\nverdict: passed' : `\nverdict: ${violations.length} VIOLATIONS`);
  print(`hash ${hash}`);
  return violations.length === 0;
}

function linesOf(rows: readonly PhaseRequestOutcomeCounts[]): readonly string[] {
  if (rows.length === 0) return ['no requests: no node was running in this data centre'];
  const named = rows.map((row) => ({ row, name: `${row.kind} ${String(row.level)}` }));
  return named
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .map(({ row, name }) => {
      const { asked, applied, rejected, open } = row;
      const rest = [...(rejected > 0 ? [`${rejected} rejected`] : []), ...(open > 0 ? [`${open} unknown`] : [])];
      return `${name.padEnd(20)} ${applied} of ${asked} succeeded${rest.length === 0 ? '' : `, ${rest.join(', ')}`}`;
    });
}
