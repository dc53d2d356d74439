/** The database that an argument names. */
import { NOT_AN_INTEGER } from './command.ts';
import type { Session } from './session.ts';

const LEAST = -(2 ** 31);
const MOST = 2 ** 31 - 1;

/** Its number, or what is wrong with the argument: Redis has three answers. */
export function databaseAt(session: Session, arg: number): number | string {
  const db = session.int64(arg);
  if (db === undefined) return NOT_AN_INTEGER;
  if (db < LEAST || db > MOST) return `ERR value is out of range, value must between ${LEAST} and ${MOST}`;
  const found = session.node.buckets.find((bucket) => bucket.db === db);
  return found === undefined ? 'ERR DB index is out of range' : found.db;
}
