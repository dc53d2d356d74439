/** READONLY, READWRITE and ASKING: how a cluster client wants its connection to be routed. */
import type { Row } from '../table/row.ts';

/** READONLY: where this node is a replica and not the master, it answers reads from its own copy. */
const readonly: Row = {
  name: 'readonly',
  flags: ['loading', 'stale', 'fast'],
  categories: ['connection'],
  since: '3.0.0',
  summary: 'Lets followers serve reads on a ring; their replies may be stale.',
  run(session): void {
    session.readsCopies = true;
    session.reply.ok();
  },
};

const readwrite: Row = {
  ...readonly,
  name: 'readwrite',
  summary: 'Cancels READONLY.',
  run(session): void {
    session.readsCopies = false;
    session.reply.ok();
  },
};

/** ASKING: clients send it before a command that a node told them to ask of another one. */
const asking: Row = {
  name: 'asking',
  flags: ['fast'],
  categories: ['connection'],
  since: '3.0.0',
  summary: 'Does nothing: Torc sends no ASK redirections.',
  run: ({ reply }) => reply.ok(),
};

export const READONLY_ROWS: readonly Row[] = [readonly, readwrite, asking];
