/** Logs rejected peer connections. The log is rate-limited, because peers retry and any host can connect. */
import { incompatibilityText, PROTOCOL, protocolOf } from '@torc/base/protocol';
import type { NodeLog } from './node-log.ts';
import { LogThrottle } from './log-throttle.ts';

/**
 * Returns a callback that logs a rejected peer connection. Its `peer` argument is undefined if the handshake has an
 * unknown version.
 */
export function peerRefusalLogger(
  log: NodeLog,
  nowMs: () => number,
): (peer: { readonly node: string; readonly features?: readonly string[] } | undefined, why: string) => void {
  // Other refusals must not hide that of a release.
  const [throttle, releaseThrottle] = [new LogThrottle(nowMs), new LogThrottle(nowMs)];
  return ({ node, features = [] } = { node: 'unknown' }, why) => {
    if (why !== 'incompatible') return throttle.emit((untold) => log.emit('peer-refused', { peer: node, why, untold }));
    releaseThrottle.emit((untold) => {
      const protocol = protocolOf(features);
      const problem = incompatibilityText({ name: node, protocol }, { name: 'this node', protocol: PROTOCOL });
      log.emit('release-refused', { peer: node, problem, untold });
    });
  };
}
