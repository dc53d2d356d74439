/** Queries members for the autoscaler's status and inputs. Every failure is an `AskError`. */
import type { AutoscaleStatus, ClusterLoadMetrics } from '@torc/server/autoscale/autoscale-settings';
import { AskError } from '@torc/server/net/ask-server';
import { type NodeEndpoint, fetchNodeStatus, askForJson } from '../ask-node.ts';

/** Request timeout. It exceeds the timeout with which the queried member in turn queries the other members. */
const WAIT_MS = 10_000;

/**
 * Fetches the autoscaler's status from the member that runs the autoscaler. If no member runs it, returns the status
 * reported by the node that the command connected to.
 */
export async function askAutoscalerStatus(endpoint: NodeEndpoint): Promise<AutoscaleStatus> {
  const status = await askForJson<AutoscaleStatus>(endpoint, ['TORC.AUTOSCALE'], WAIT_MS);
  if (status.runner === null || status.runner === status.node) return status;
  const place = (await fetchNodeStatus(endpoint)).places?.[status.runner];
  try {
    if (place === undefined) throw new AskError('its address is not known');
    return await askForJson({ ...endpoint, host: place.host, port: place.respPort }, ['TORC.AUTOSCALE'], WAIT_MS);
  } catch (error) {
    if (!(error instanceof AskError)) throw error;
    throw new AskError(
      `${status.runner} runs the autoscaler, but ${error.message}`,
      'another member that was started with --autoscale will take over shortly',
    );
  }
}

export function askClusterLoadMetrics(endpoint: NodeEndpoint): Promise<ClusterLoadMetrics> {
  return askForJson(endpoint, ['TORC.AUTOSCALE', 'LOOK'], WAIT_MS);
}
