/**
 * Tells Sentinel's clients from programs that only look. A client's query changes the behaviour of the whole ring
 * (`@torc/control/sentinel/sentinel-clients`). An unidentified connection counts as a client, because ignoring a real
 * one would leave it on a former master.
 */
import type { Session } from '../../session.ts';
import { isMonitoringTool, isRedisInsight } from '../clients/known-tools.ts';

/** Whether the connection never follows the answers to its queries. */
export function isObserver(session: Session): boolean {
  return session.hasAskedForDocs || isMonitoringTool(session);
}

/**
 * StackExchange.Redis sends SENTINEL MASTERS to every server, and finds a master only with GET-MASTER-ADDR-BY-NAME.
 * If it does not name itself, the preceding CONFIG GET shows that it expects a data server, since Sentinel has none.
 */
export function probesWithMasters({ hasAskedForConfig, libraryName, name }: Session): boolean {
  return hasAskedForConfig || libraryName.startsWith('SE.Redis') || name.includes('(SE.Redis-v');
}

/** Redis Insight takes every server that answers SENTINEL MASTERS for a Sentinel, and then cannot browse it. */
export function mustRefuseMasters(session: Session): boolean {
  return isRedisInsight(session) && !session.isOnSentinelPort;
}
