/**
 * The sockets, clock and randomness that the client library uses in CLI commands. Node's default DNS lookup is
 * replaced, so that one member whose name does not resolve cannot make the other members appear down.
 */
import type { ClientPlatform } from '@torc/client/connection/platform';
import { createDialer, NODE_JS_PLATFORM as RUNTIME_MACHINE } from '@torc/client/socket';
import { lookupHost } from '@torc/server/net/host-resolver';

export const NODEJS_CLIENT_PLATFORM: ClientPlatform = { ...RUNTIME_MACHINE, dial: createDialer(lookupHost) };
