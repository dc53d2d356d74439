/** OBJECT: how a value is kept. */
import { wallMsOf } from '@torc/base/record/dot';
import { parseInt64 } from '../../values/int64.ts';
import { readKey, stampOfKey } from '../../key-access.ts';
import type { Row, Container } from '../../table/row.ts';

const OF_ONE_KEY = {
  arity: 3,
  flags: ['readonly'],
  keySpecs: [{ flags: ['RO'], first: 2, last: 0, step: 1 }],
  tips: ['nondeterministic_output'],
  syntax: 'key',
} as const;

const objectEncoding: Row = {
  name: 'object|encoding',
  ...OF_ONE_KEY,
  since: '2.2.3',
  summary: 'Answers how Redis would keep the value: int, embstr or raw.',
  run(session): void {
    const { reply, view } = session;
    if (!readKey(session, 2)) return reply.null();
    reply.text(encodingOf(view.bytes, view.valueStart, view.valueEnd));
  },
};

/** Redis keeps what is short in one piece with its header. */
const MOST_EMBEDDED_BYTES = 44;

function encodingOf(bytes: Uint8Array, start: number, end: number): string {
  if (parseInt64(bytes, start, end) !== undefined) return 'int';
  return end - start <= MOST_EMBEDDED_BYTES ? 'embstr' : 'raw';
}

const NO_LFU =
  'ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note that when switching between policies at runtime LRU and LFU data will take some time to adjust.';

const objectFreq: Row = {
  name: 'object|freq',
  ...OF_ONE_KEY,
  since: '4.0.0',
  summary: 'Answers that frequencies are not counted.',
  run(session): void {
    if (readKey(session, 2)) session.reply.error(NO_LFU);
    else session.reply.null();
  },
};

const objectIdletime: Row = {
  name: 'object|idletime',
  ...OF_ONE_KEY,
  since: '2.2.3',
  summary: 'Answers the seconds since the value was written; reads are not noted.',
  run(session): void {
    const { node, reply } = session;
    if (!readKey(session, 2)) return reply.null();
    reply.integer(Math.max(0, Math.floor((node.wallMs() - wallMsOf(stampOfKey(session, 2))) / 1000)));
  },
};

const objectRefcount: Row = {
  name: 'object|refcount',
  ...OF_ONE_KEY,
  since: '2.2.3',
  summary: 'Answers 1: no value is shared.',
  run(session): void {
    if (readKey(session, 2)) session.reply.integer(1);
    else session.reply.null();
  },
};

export const object: Container = {
  name: 'object',
  arity: -2,
  since: '2.2.3',
  summary: 'Tells how a value is kept.',
  helpSince: '6.2.0',
  subcommands: [objectEncoding, objectFreq, objectIdletime, objectRefcount],
};
