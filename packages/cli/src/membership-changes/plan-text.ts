/**
 * Formats the plan of a change: transfers between nodes, each member before and after, estimated duration, warnings.
 */
import type { ChangePlanWithDuration } from '@torc/server/status';
import { durationText } from '@torc/base/quantity-text';
import { countWithNounText, numericCell, renderTable, sizeCell, sizeText } from '../table.ts';
import { colourText } from '../terminal.ts';
import { utcTimeText } from './change-text.ts';
import { replicationPlanLines } from './replication-text.ts';

export function changePlanText(plan: ChangePlanWithDuration, nowMs: number): string {
  const { replicas, bytes, estimatedMs, violations, warnings } = plan;
  const transfers = plan.transfers.map((one) => ({
    FROM: one.from,
    TO: one.to,
    REPLICAS: one.replicas,
    SIZE: sizeCell(one.bytes),
  }));
  const members = plan.members.map(({ node, replicasBefore, replicasAfter, bytesBefore, bytesAfter, freeBytes }) => ({
    NODE: node,
    REPLICAS: numericCell(`${replicasBefore} -> ${replicasAfter}`),
    DATA: numericCell(`${sizeText(bytesBefore)} -> ${sizeText(bytesAfter)}`),
    'FREE DISK AFTER': sizeCell(freeBytes === null ? undefined : Math.max(0, freeBytes + bytesBefore - bytesAfter)),
  }));
  const end = `estimated time ${durationText(Math.ceil(estimatedMs / 1000))}, until ${utcTimeText(nowMs + estimatedMs)} UTC`;
  const drops = plan.replication?.drops ?? 0;
  const work = [
    ...(replicas > 0 ? [`To move: ${countWithNounText(replicas, 'replica')}, ${sizeText(bytes)}`] : []),
    ...(drops > 0 ? [`To drop: ${countWithNounText(drops, 'replica')}`] : []),
  ];
  const lines = [
    ...replicationPlanLines(plan),
    work.length === 0 ? 'No replicas need to move.' : `${work.join('. ')}; ${end}.`,
    `The fullest member is ${percent(plan.imbalanceBefore)} above its fair share now, and ${percent(plan.imbalanceAfter)} afterwards.`,
    ...violations.map((text) => `${colourText('red', 'placement rule violated:')} ${text}`),
    ...warnings.map((text) => `${colourText('yellow', 'note:')} ${text}`),
  ];
  return [renderTable(transfers), renderTable(members), `${lines.join('\n')}\n`]
    .filter((part) => part !== '')
    .join('\n');
}

function percent(ratio: number): string {
  return `${(Math.max(0, ratio) * 100).toFixed(1)} %`;
}
