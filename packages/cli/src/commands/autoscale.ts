/** `torc autoscale`: shows the autoscaler's decisions, evaluates a policy without applying it, or runs a demo. */
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { Argument, Command } from 'commander';
import {
  decideScaling,
  DEFAULT_POLICY,
  initialAutoscalerState,
  type Policy,
} from '@torc/server/autoscale/autoscale-settings';
import { AskError } from '@torc/server/net/ask-server';
import { askClusterLoadMetrics, askAutoscalerStatus } from '../autoscale/ask-autoscaler.ts';
import { scalingDecisionLine, scalingDecisionsTable, scalingPolicyText } from '../autoscale/decision-text.ts';
import { runDemo } from '../autoscale/demo.ts';
import { readPolicyFile } from '../settings/policy/policy-file.ts';
import { integerParser } from '../flags/flag-values.ts';
import { addNodeConnectionOptions, LOGIN_HELP_GROUP, type NodeConnectionFlags } from '../flags/node-flags.ts';
import { runAndPrintExpectedErrors } from '../keys/with-store.ts';
import { jsonLine, printJson } from '../print-json.ts';
import { SettingsError } from '../settings/settings-error.ts';
import { flagsOfGroups, restrictFlags } from '../flags/mode-flags.ts';
import { addExamples } from '../command-help.ts';

/** The demo's first port. It is outside the range of `torc dev`, which may be running at the same time. */
const DEMO_PORT = 7479;

interface AutoscaleFlags extends NodeConnectionFlags {
  readonly advise: boolean;
  readonly policy?: string;
  readonly count?: number;
}

/** `main` is the path of the CLI's entry script, which the demo uses to spawn its nodes. */
export function autoscaleCommand(main: string): Command {
  const command = new Command('autoscale')
    .summary("show the autoscaler's decisions, or try a policy")
    .description(
      'Show which member runs the autoscaler, and its recent decisions with their inputs. The autoscaler runs on one of the members that were started with --autoscale FILE. With --advise, evaluate a policy without changing the ring. "demo" runs a local ring that grows and shrinks with its load.',
    )
    .addArgument(new Argument('[action]').choices(['status', 'demo']).default('status'))
    .option('--advise', 'watch the ring, and print each decision that the policy would make', false)
    .option('--policy <file>', 'policy file for --advise; the default policy is used if omitted')
    .option('--count <number>', 'number of decisions after which --advise exits', integerParser(1, 1e9));
  addNodeConnectionOptions(command);
  command.option('--json', 'print the output as JSON; with --advise, one line per decision', false);
  addExamples(command, {
    examples: [
      ['torc autoscale', 'query the ring on port 7379'],
      ['torc autoscale --advise --count 1', 'print one scaling decision for the current load'],
    ],
    notes: [
      `torc autoscale demo runs for two or three minutes. It uses five ports starting at ${DEMO_PORT} (or --port), and a temporary directory that is deleted unless the demo fails.`,
    ],
  });
  return command.action((action: 'status' | 'demo', flags: AutoscaleFlags) => {
    const advice = 'torc autoscale --advise; to apply a policy, use torc start --autoscale';
    restrictFlags(command, ['--policy', '--count'], flags.advise, advice);
    const ringFlags = ['--advise', '--host', '--url', ...flagsOfGroups(command, LOGIN_HELP_GROUP)];
    restrictFlags(command, ringFlags, action !== 'demo', 'an existing ring, not to torc autoscale demo');
    if (action === 'demo') {
      const port = command.getOptionValueSource('port') === 'cli' ? flags.port : DEMO_PORT;
      return runAndPrintExpectedErrors(() => runDemo({ main, port, json: flags.json }));
    }
    return runAndPrintExpectedErrors(() => (flags.advise ? advise(policyOf(command, flags), flags) : status(flags)));
  });
}

function policyOf(command: Command, { policy }: AutoscaleFlags): Policy {
  try {
    return policy === undefined ? DEFAULT_POLICY : readPolicyFile(policy, true).policy;
  } catch (error) {
    if (!(error instanceof SettingsError)) throw error;
    return command.error(error.problems.map((problem) => `error: ${problem}`).join('\n'));
  }
}

async function status({ host, port, credentials, json }: NodeConnectionFlags): Promise<number> {
  const { runner, own } = await askAutoscalerStatus({ host, port, credentials });
  if (json) printJson({ runner, ...(runner !== null && own) });
  else if (runner === null || own === null) {
    process.stdout.write(
      'No member runs the autoscaler. Start members with --autoscale FILE, or try --advise to preview scaling decisions.\n',
    );
  } else {
    const head = `${runner} runs the autoscaler${own.advises ? ' in advisory mode: it changes nothing' : ''}.\n${scalingPolicyText(own.policy)}`;
    process.stdout.write(`${head}\n${scalingDecisionsTable(own.decisions) || 'No decisions yet.\n'}`);
  }
  return 0;
}

async function advise(policy: Policy, { host, port, credentials, count, json }: AutoscaleFlags): Promise<number> {
  // This mode only prints advice and never changes the ring, so skip the cooldown that follows a membership change.
  let memory = { ...initialAutoscalerState(performance.now()), changedMs: Number.NEGATIVE_INFINITY };
  for (let made = 0; made < (count ?? Infinity);) {
    if (made > 0) await sleep(policy.everyMs);
    try {
      const inputs = await askClusterLoadMetrics({ host, port, credentials });
      const { decision, memory: next } = decideScaling(policy, memory, inputs, performance.now());
      const outcome = decision.action === 'hold' ? {} : ({ outcome: 'advised' } as const);
      const record = { timeMs: Date.now(), ...decision, ...outcome, inputs };
      if (made === 0 && !json) process.stdout.write(scalingPolicyText(policy));
      process.stdout.write(json ? jsonLine(record) : scalingDecisionLine(record));
      memory = next;
      made += 1;
    } catch (error) {
      // Without `--count` the command runs indefinitely, so after its first success it tolerates errors, such as a
      // restart of the queried node.
      if (!(error instanceof AskError) || made === 0 || count !== undefined) throw error;
      process.stderr.write(`torc: ${error.message}\n`);
    }
  }
  return 0;
}
