/** GETRANGE and SUBSTR, the older name of the same. */
import { NOT_AN_INTEGER } from '../../command.ts';
import { clampToSafe } from '../../values/int64.ts';
import { readKey } from '../../key-access.ts';
import type { Session } from '../../session.ts';

/** Answers the bytes of argument 1 from argument 2 to argument 3, both included; negative ones count from the end. */
export function answerRange(session: Session): void {
  const { reply, view } = session;
  const first = session.int64(2);
  const last = session.int64(3);
  if (first === undefined || last === undefined) return reply.error(NOT_AN_INTEGER);
  if (!readKey(session, 1)) return reply.bulk(view.bytes, 0, 0);
  const length = view.valueEnd - view.valueStart;
  if (first < 0 && last < 0 && first > last) return reply.bulk(view.bytes, 0, 0);
  let from = clampToSafe(first);
  let to = clampToSafe(last);
  if (from < 0) from = Math.max(0, length + from);
  if (to < 0) to = Math.max(0, length + to);
  to = Math.min(to, length - 1);
  if (from > to || length === 0) return reply.bulk(view.bytes, 0, 0);
  reply.bulk(view.bytes, view.valueStart + from, view.valueStart + to + 1);
}
