/** Server defaults. They have their own file so that client commands can use them without loading the server. */
import { EVICTION_POLICIES, MAX_BUDGET_BYTES } from '@torc/node/eviction/budget';
import { MAX_VALUE_BYTES } from '@torc/node/limits';
import { DEFAULT_NODE_OPTIONS } from '@torc/node/options';
import { parseEventClasses } from '@torc/node/pubsub/keyspace-events';

export const DEFAULT_PORT = 7379;
export const DEFAULT_MAX_CONNECTIONS = 10_000;
export const DEFAULT_MAX_VALUE_BYTES: number = DEFAULT_NODE_OPTIONS.limits.valueBytes;
export const MAX_CONFIGURABLE_VALUE_BYTES: number = MAX_VALUE_BYTES;
/**
 * Default limits on new client connections per second. The limit for TLS is much lower, because each TLS handshake
 * blocks the main thread for about 2 ms.
 */
export const DEFAULT_CONNECTION_RATE = 20_000;
export const DEFAULT_TLS_CONNECTION_RATE = 300;

/** Idle time before TCP keepalive probes start, which detect clients that vanished without closing. */
export const DEFAULT_KEEPALIVE_SECONDS = 300;

export { EVICTION_POLICIES, MAX_BUDGET_BYTES, parseEventClasses };

/** The master name in Redis's example configuration, which many deployments keep. */
export const DEFAULT_SENTINEL_NAME = 'mymaster';
