/** Recognizes monitoring tools by the names that they give their connections. */
import type { Session } from '../../session.ts';

export function isRedisInsight({ name }: Session): boolean {
  return name.startsWith('redisinsight');
}

/** Whether the client only observes the node. */
export function isMonitoringTool(session: Session): boolean {
  return session.name === 'redis_exporter' || isRedisInsight(session);
}
