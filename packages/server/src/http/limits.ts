/** The limits of the HTTP interface. Published in `docs/reference/limits.md`. */
import { DEFAULT_RESP_LIMITS } from '@torc/wire/resp/limits';

/** The request line and all headers. A longer key can be sent in the body of a command. */
export const MAX_HEADER_BYTES: number = 16 * 1024;
export const MAX_BODY_BYTES: number = DEFAULT_RESP_LIMITS.bulkBytes;
/** The commands in one request body, and their arguments in total. */
export const MAX_COMMANDS_PER_REQUEST = 10_000;
export const MAX_ARGUMENTS_PER_REQUEST: number = DEFAULT_RESP_LIMITS.args;
/** The RESP replies to all commands of one request. */
export const MAX_REPLY_BYTES: number = 33 * 1024 * 1024;
/** Requests that a client may send on one connection without waiting for their responses. */
export const MAX_QUEUED_REQUESTS = 32;

export const HEADERS_TIMEOUT_MS = 10_000;
/** Time to receive a whole request. Responses have no timeout, because commands may block. */
export const REQUEST_TIMEOUT_MS = 60_000;
/** Longer than the 60 s after which common load balancers close an idle connection, so that they close it first. */
export const IDLE_TIMEOUT_MS = 75_000;
