/** Creates the autoscaler of a node that was started with a policy, with its provider and logging. */
import type { Clock } from '@torc/base/ports/clock';
import { Autoscaler, type ScalingDecisionRecord } from '@torc/control/autoscale/autoscaler';
import type { NodeProvider } from '@torc/control/autoscale/provider';
import type { ScalableRing } from '@torc/control/autoscale/scalable-ring';
import process from 'node:process';
import type { NodeLog } from '../log/node-log.ts';
import type { AutoscaleSettings, ProviderSettings } from './autoscale-settings.ts';
import { ExternalCommandNodeProvider } from './external-command-node-provider.ts';
import { KubernetesProvider } from './kubernetes-provider.ts';
import { LocalProcessNodeProvider } from './local-process-node-provider.ts';

export interface AutoscalerDependencies {
  readonly clock: Clock;
  readonly log: NodeLog;
  readonly ring: ScalableRing;
  /** This member's address, in the form that `--join` accepts. */
  readonly seed: string;
}

export function createAutoscaler(
  settings: AutoscaleSettings,
  { clock, log, ring, seed }: AutoscalerDependencies,
): Autoscaler {
  const decided = (
    { inputs, action, reason, text, outcome, node, problem }: ScalingDecisionRecord,
    isNews: boolean,
  ): void => {
    const { isChanging, isReplicated, unsharded: _, withoutReplicas: __, coversMostReplicas: ___, ...figures } = inputs;
    const states = { changing: Number(isChanging), replicated: Number(isReplicated) };
    const fields = { action, reason, why: text, outcome, member: node, problem, ...figures, ...states };
    log.emit('autoscale-decided', fields, !isNews);
  };
  return new Autoscaler({
    ...settings,
    clock,
    ring,
    provider: settings.provider && providerOf(settings.provider, seed),
    listener: {
      decided,
      tookOver: (from) => log.emit('autoscale-taken-over', { from }),
      failed: (problem) => log.emit('autoscale-failed', { problem }),
    },
  });
}

function providerOf(settings: ProviderSettings, seed: string): NodeProvider {
  if (settings.kind === 'kubernetes') return new KubernetesProvider(settings);
  if (settings.kind === 'command') return new ExternalCommandNodeProvider(settings, seed);
  // The provider starts new nodes by running this same program. An autoscaler exists only under `torc start`, so
  // `argv[1]` is known to be the `torc` script.
  return new LocalProcessNodeProvider(settings, seed, [...process.execArgv, ...process.argv.slice(1, 2)]);
}
