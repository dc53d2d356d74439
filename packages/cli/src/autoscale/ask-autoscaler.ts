/** Queries members for the autoscaler's status and inputs. Every failure is an `AskError`. */
import { formatHostPort } from '@torc/client/connection/redis-url';
import type { AutoscaleStatus, ClusterLoadMetrics } from '@torc/server/autoscale/autoscale-settings';
import { AskError, replyText } from '@torc/server/net/ask-server';
import { sendCommandToNode, type NodeEndpoint, fetchNodeStatus } from '../ask-node.ts';

/** Request timeout. It exceeds the timeout with which the queried member in turn queries the other members. */
const WAIT_MS = 10_000;

/**
 * Fetches the autoscaler's status from the member that runs the autoscaler. If no member runs it, returns the status
 * reported by the node that the command connected to.
 */
export async function askAutoscalerStatus(endpoint: NodeEndpoint): Promise<AutoscaleStatus> {
  const status = await askMember<AutoscaleStatus>(endpoint);
  if (status.runner === null || status.runner === status.node) return status;
  const place = (await fetchNodeStatus(endpoint)).places?.[status.runner];
  try {
    if (place === undefined) throw new AskError('its address is not known');
    return await askMember<AutoscaleStatus>({ ...endpoint, host: place.host, port: place.respPort });
  } catch (error) {
    if (!(error instanceof AskError)) throw error;
    throw new AskError(
      `${status.runner} runs the autoscaler, but ${error.message}`,
      'another member that was started with --autoscale will take over shortly',
    );
  }
}

export function askClusterLoadMetrics(endpoint: NodeEndpoint): Promise<ClusterLoadMetrics> {
  return askMember(endpoint, 'LOOK');
}

async function askMember<T>(endpoint: NodeEndpoint, ...words: readonly string[]): Promise<T> {
  const answer = replyText(await sendCommandToNode(endpoint, ['TORC.AUTOSCALE', ...words], WAIT_MS));
  if (!answer.startsWith('-')) return JSON.parse(answer) as T;
  throw new AskError(`${formatHostPort(endpoint.host, endpoint.port)} refused: ${answer.slice(1)}`);
}
