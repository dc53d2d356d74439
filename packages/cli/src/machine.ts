/** The client's ports for commands. A member's name that DNS does not answer must not make the others look down. */
import type { Machine } from '@torc/client/connection/machine';
import { dialWith, MACHINE as RUNTIME_MACHINE } from '@torc/client/socket';
import { lookupHost } from '@torc/server/net/host-names';

export const MACHINE: Machine = { ...RUNTIME_MACHINE, dial: dialWith(lookupHost) };
