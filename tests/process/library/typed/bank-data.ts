/** The names and records that `bank.ts` shares with its client processes. */
import type { TorcErrorCode } from 'torc/client';

export const CLIENTS: readonly string[] = ['a', 'b', 'c', 'd'];
/** The keys are few, so that the clients often conflict. */
export const ACCOUNTS: readonly string[] = ['0', '1', '2', '3', '4', '5', '6', '7'];
export const HISTORIES: readonly string[] = ['0', '1', '2', '3'];

export interface Transfer {
  readonly id: string;
  readonly from: string;
  readonly to: string;
  readonly amount: number;
}

/** One line of a client's output. */
export interface Report {
  readonly id: string;
  readonly outcome: 'ok' | TorcErrorCode;
}
