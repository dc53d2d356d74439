/** Logs rejected peer connections. The log is rate-limited, because peers retry and any host can connect. */
import type { NodeLog } from './node-log.ts';
import { LogThrottle } from './log-throttle.ts';

/**
 * Returns a callback that logs a rejected peer connection. Its `peer` argument is undefined if the handshake has an
 * unknown version.
 */
export function peerRefusalLogger(
  log: NodeLog,
  nowMs: () => number,
): (peer: { readonly node: string } | undefined, why: string) => void {
  const throttle = new LogThrottle(nowMs);
  return ({ node } = { node: 'unknown' }, why) =>
    throttle.emit((untold) => {
      if (why === 'leaders-differ') log.emit('leaders-differ', { peer: node, untold });
      else log.emit('peer-refused', { peer: node, why, untold });
    });
}
