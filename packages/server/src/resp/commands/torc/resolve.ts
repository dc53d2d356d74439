/** TORC.RESOLVE key id [LEVEL level]: what became of a write that was answered UNKNOWN, or that had this id of the client's. */
import { equalBytes } from '@torc/base/bytes';
import type { Dot } from '@torc/base/record/dot';
import type { TorcNode } from '@torc/node/node';
import type { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import { hexBytes } from '@torc/base/hex';
import { askedLevel } from '../../ring/level-of.ts';
import { recordHere } from '../../ring/record-here.ts';
import type { Row } from '../../table/row.ts';
import { dotText, writeReplicas } from './names.ts';

const HEX = /^0x([\da-f]+)$/i;

export const torcResolve: Row = {
  name: 'torc.resolve',
  arity: -3,
  flags: ['readonly'],
  keySpecs: [{ flags: ['RO', 'access'], first: 1, last: 0, step: 1 }],
  group: 'string',
  since: '0.1.0',
  summary:
    'Answers whether a write is there: applied with its dot and replicas, or not-seen, which is not the same as not applied.',
  syntax: 'key id [LEVEL level]',
  run(session): void {
    const { node, reply } = session;
    const level = askedLevel(session, 3);
    if (typeof level === 'object') return reply.error(level.problem);
    const id = idBytes(session.copy(2));
    const found = recordHere(session)?.siblings.find((one) => one.id !== undefined && isSame(one.id, id));
    const result = { outcome: found === undefined ? 'not-seen' : 'applied', dot: found?.dot };
    answer(reply, node, { ...result, replicas: [node.identity.actor] });
    session.heldBy = (later, replicas) => answer(later, node, { ...result, replicas });
  },
};

interface Found {
  readonly outcome: string;
  readonly dot?: Dot | undefined;
  readonly replicas: readonly number[];
}

function answer(reply: ReplyBuffer, node: TorcNode, { dot, replicas, outcome }: Found): void {
  reply.map(3);
  reply.text('outcome');
  reply.text(outcome);
  reply.text('dot');
  if (dot === undefined) reply.null();
  else reply.text(dotText(node, dot));
  writeReplicas(reply, node, replicas);
}

function isSame(a: Uint8Array, b: Uint8Array): boolean {
  return equalBytes(a, 0, a.length, b, 0, b.length);
}

/** As UNKNOWN shows it: digits behind 0x, or the client's own word. */
function idBytes(text: Uint8Array): Uint8Array {
  const digits = HEX.exec(Buffer.from(text).toString('latin1'))?.[1];
  return (digits === undefined ? undefined : hexBytes(digits)) ?? text;
}
