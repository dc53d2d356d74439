/** TORC.RESOLVE key id [LEVEL level]: what became of a write that was answered UNKNOWN, or that had this id of the client's. */
import { equalBytes } from '@torc/base/bytes';
import { type Dot, nodeOfDot } from '@torc/base/record/dot';
import type { RingApi } from '@torc/node/api/ring-api';
import type { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import { hexBytes } from '../../values/hex.ts';
import { askedLevel } from '../../ring/level-of.ts';
import { recordHere } from '../../ring/record-here.ts';
import { ringOnly } from '../../ring/ring-only.ts';
import type { Row } from '../../table/row.ts';

const HEX = /^0x([\da-f]+)$/i;

export const torcResolve: Row = {
  name: 'torc.resolve',
  arity: -3,
  flags: ['readonly'],
  keySpecs: [{ flags: ['RO', 'access'], first: 1, last: 0, step: 1 }],
  group: 'string',
  since: '0.1.0',
  summary:
    'Answers whether a write is there: applied with its dot and homes, or not-seen, which is not the same as not applied.',
  syntax: 'key id [LEVEL level]',
  run(session): void {
    const { host, node, reply } = session;
    if (host === undefined) return ringOnly(session);
    const level = askedLevel(session, 3);
    if (typeof level === 'object') return reply.error(level.problem);
    const id = idBytes(session.copy(2));
    const found = recordHere(session)?.siblings.find((one) => one.id !== undefined && isSame(one.id, id));
    const result = { outcome: found === undefined ? 'not-seen' : 'applied', dot: found?.dot };
    answer(reply, host.ring, { ...result, homes: [node.identity.actor] });
    session.heldBy = (later, homes) => answer(later, host.ring, { ...result, homes });
  },
};

interface Found {
  readonly outcome: string;
  readonly dot?: Dot | undefined;
  readonly homes: readonly number[];
}

function answer(reply: ReplyBuffer, ring: RingApi, { dot, homes, outcome }: Found): void {
  reply.map(3);
  reply.text('outcome');
  reply.text(outcome);
  reply.text('dot');
  if (dot === undefined) reply.null();
  else reply.text(`${ring.nameOf(nodeOfDot(dot))}:${dot.stamp}`);
  reply.text('homes');
  reply.array(homes.length);
  for (const actor of homes) reply.text(ring.nameOf(actor));
}

function isSame(a: Uint8Array, b: Uint8Array): boolean {
  return equalBytes(a, 0, a.length, b, 0, b.length);
}

/** As UNKNOWN shows it: digits behind 0x, or the client's own word. */
function idBytes(text: Uint8Array): Uint8Array {
  const digits = HEX.exec(Buffer.from(text).toString('latin1'))?.[1];
  return (digits === undefined ? undefined : hexBytes(digits)) ?? text;
}
