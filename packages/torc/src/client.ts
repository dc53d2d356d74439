/** The module `torc/client`: the client for a ring that runs somewhere else. It loads no engine. */
import type { Store } from '@torc/client/api/store';
import { connectWith, type ConnectOptions } from '@torc/client/connect';
import { MACHINE } from '@torc/client/socket';

/** Connects to a ring: learns who holds what from the nodes that are named, and follows changes from then on. */
export function connect(options: ConnectOptions): Promise<Store> {
  return connectWith(MACHINE, options);
}

export type { ConnectOptions };
export type { Bytes, NodeBuffer, PlainBuffer } from '@torc/client/api/bytes';
export type { CallOptions } from '@torc/client/api/call';
export { Context } from '@torc/client/api/context';
export type { Applied, Met, Reading, Resolution } from '@torc/client/api/driver';
export { TorcError, UnknownOutcome, type TorcErrorCode } from '@torc/client/api/errors';
export type { Level } from '@torc/base/level';
export { latest, unionOfSets, type Resolver } from '@torc/client/api/resolvers';
export type { Session } from '@torc/client/api/session';
export type { BatchOperation, BatchResult, GetOptions, PutOptions, ScanOptions } from '@torc/client/api/store';
export type { Store };
