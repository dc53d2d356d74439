/** The content of an autoscaling policy file, and re-exports that the command line needs to parse and evaluate one. */
import type { Policy } from '@torc/control/autoscale/autoscaler';
import type { ExternalCommandSettings } from './external-command-node-provider.ts';
import type { KubernetesSettings } from './kubernetes-provider.ts';
import type { LocalProcessSettings } from './local-process-node-provider.ts';

export type { AutoscaleStatus, ScalingDecisionRecord } from '@torc/control/autoscale/autoscaler';
export {
  decideScaling,
  DEFAULT_POLICY,
  initialAutoscalerState,
  LOAD_SIGNALS,
  formatLoadSignal,
} from '@torc/control/autoscale/autoscaler';
export type { ScalingRule, ClusterLoadMetrics, Policy, LoadSignal } from '@torc/control/autoscale/autoscaler';

export type ProviderSettings = LocalProcessSettings | KubernetesSettings | ExternalCommandSettings;

export interface AutoscaleSettings {
  readonly policy: Policy;
  /** If undefined, decisions are only logged. */
  readonly provider: ProviderSettings | undefined;
  readonly joinTimeoutMs: number;
}
