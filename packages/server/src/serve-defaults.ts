/** The defaults of a server. Apart from the server, so that commands that only ask one do not load it. */
import { DEFAULT_NODE_OPTIONS, MAX_VALUE_BYTES } from '@torc/node/options';

export const DEFAULT_PORT = 7379;
export const DEFAULT_MAX_CONNECTIONS = 10_000;
export const DEFAULT_VALUE_BYTES: number = DEFAULT_NODE_OPTIONS.limits.valueBytes;
export const LARGEST_VALUE_BYTES: number = MAX_VALUE_BYTES;
/** New connections in a second. A handshake takes some two milliseconds of the thread that answers all clients. */
export const DEFAULT_CONNECTION_RATE = 20_000;
export const DEFAULT_TLS_CONNECTION_RATE = 300;
