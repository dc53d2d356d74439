/** The errors that a connection gives by itself, instead of a command's reply. */
import { CLIENT_DEPARTED } from '@torc/ring/request';

/** A client that has only closed its sending side still receives this. */
export const CLIENT_DEPARTED_ERROR: string = `UNAVAILABLE ${CLIENT_DEPARTED}`;

/** The reply to commands that arrive during shutdown. */
export const NODE_STOPPING_ERROR =
  'UNAVAILABLE the node is stopping: the command was not run; retry on another node, or later';

/** Redis's reply to a blocked client of a master that becomes a replica. */
export const NO_LONGER_MASTER_ERROR =
  'UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)';

/**
 * The errors for a client whose input buffer was discarded to free memory. `EVICTED_FOR_INCOMPLETE_COMMAND_ERROR` is
 * for a client that stalled in the middle of a command, and `EVICTED_FOR_UNREAD_REPLIES_ERROR` for one that stopped
 * reading replies.
 */
export const EVICTED_FOR_INCOMPLETE_COMMAND_ERROR =
  'ERR other connections needed the memory of this unfinished command, so it was discarded: reconnect and send the whole command without pausing';
export const EVICTED_FOR_UNREAD_REPLIES_ERROR =
  "ERR other connections needed the memory held by this connection's unread replies and queued commands, so this connection is being closed: read replies while sending commands";

export const INPUT_FULL_WHILE_BLOCKED_ERROR =
  'ERR too many commands were sent behind this blocking command, so it stopped waiting';

export const TOO_MUCH_INPUT_BEFORE_AUTH_ERROR = 'NOAUTH too much data was sent before authentication: send AUTH first';
