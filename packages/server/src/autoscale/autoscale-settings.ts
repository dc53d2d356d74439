/** The content of an autoscaling policy file, and re-exports that the command line needs to parse and evaluate one. */
import type { Policy } from '@torc/node/autoscale/autoscaler';
import type { CommandSettings } from './command-provider.ts';
import type { KubernetesSettings } from './kubernetes-provider.ts';
import type { ProcessSettings } from './process-provider.ts';

export type { AutoscaleStatus, DecisionRecord } from '@torc/node/autoscale/autoscaler';
export { decide, DEFAULT_POLICY, initialAutoscalerState, SIGNALS, signalText } from '@torc/node/autoscale/autoscaler';
export type { ScalingRule, Observation, Policy, Signal } from '@torc/node/autoscale/autoscaler';

export type ProviderSettings = ProcessSettings | KubernetesSettings | CommandSettings;

export interface AutoscaleSettings {
  readonly policy: Policy;
  /** If undefined, decisions are only logged. */
  readonly provider: ProviderSettings | undefined;
  readonly joinTimeoutMs: number;
}
