/** PING and ECHO: whether the server answers. */
import { wrongArity } from '../errors.ts';
import type { Row } from '../table/row.ts';

const ping: Row = {
  name: 'ping',
  flags: ['fast'],
  tips: ['request_policy:all_shards', 'response_policy:all_succeeded'],
  since: '1.0.0',
  summary: 'Returns PONG, or the message.',
  syntax: '[message]',
  run(session): void {
    const { args, reply } = session;
    if (args.count === 1) reply.status('PONG');
    else if (args.count === 2) reply.bulk(args.bytes, args.starts[1] as number, args.ends[1] as number);
    else reply.error(wrongArity(ping));
  },
};

const echo: Row = {
  name: 'echo',
  flags: ['loading', 'stale', 'fast'],
  since: '1.0.0',
  summary: 'Returns the message.',
  syntax: 'message',
  run(session): void {
    const { args, reply } = session;
    reply.bulk(args.bytes, args.starts[1] as number, args.ends[1] as number);
  },
};

export const PING_ROWS: readonly Row[] = [ping, echo];
