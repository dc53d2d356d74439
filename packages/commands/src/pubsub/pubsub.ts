/** PUBSUB: reports the subscriptions of all reachable nodes, or with `--key-scope node` those of this node. */
import { latin1Bytes } from '@torc/base/bytes';
import type { SubscriberCount } from '@torc/node/pubsub/codec';
import type { SubscribedTopicFilter } from '@torc/node/pubsub/subscriptions';
import type { ReplyValue } from '@torc/wire/resp/reply-buffer';
import { argTexts } from '../args.ts';
import type { Call } from '../call.ts';
import { subcommandSyntaxError } from '../errors.ts';
import { renderError, withReplyMemoryAccounting, type ReplyRenderer } from '../render.ts';
import type { Session } from '../session.ts';
import type { ContainerCommandRow, Subcommand } from '../table/row.ts';

/** The total number of subscribers of each topic that has any. */
type Totals = ReadonlyMap<string, number>;

export const pubsub: ContainerCommandRow = {
  name: 'pubsub',
  since: '2.8.0',
  summary: 'Reports the subscriptions of all nodes.',
  helpSince: '6.2.0',
  categories: [],
  shared: { flags: ['pubsub', 'loading', 'stale'], complexity: 'O(N)' },
  subcommands: {
    channels: { summary: 'Lists the channels that have subscribers.', syntax: '[pattern]', ...listing('channel') },
    numpat: {
      summary: 'Returns the number of different patterns that have subscribers.',
      complexity: 'O(1)',
      ...reporting(
        () => ({ kind: 'pattern' }),
        (totals) => totals.size,
      ),
    },
    numsub: {
      summary: 'Returns the number of subscribers of each channel, not counting patterns.',
      syntax: '[channel ...]',
      ...counting('channel'),
    },
    shardchannels: {
      since: '7.0.0',
      summary: 'Lists the shard channels that have subscribers.',
      syntax: '[pattern]',
      ...listing('shard'),
    },
    shardnumsub: {
      since: '7.0.0',
      summary: 'Returns the number of subscribers of each shard channel.',
      syntax: '[shardchannel ...]',
      ...counting('shard'),
    },
  },
};

type Code = Pick<Subcommand, 'run' | 'onRing'>;

function listing(kind: SubscribedTopicFilter['kind']): Code {
  return reporting(
    (call) => {
      if (call.args.count > 3) return subcommandSyntaxError(call.args, 'PUBSUB');
      return { kind, pattern: call.args.count === 3 ? call.copy(2) : undefined };
    },
    (totals) => [...totals.keys()].map(latin1Bytes),
  );
}

/** A client that watches one key has that key in the name of its channel. */
function maySeeChannel(session: Session, name: string): boolean {
  if (session.readsAllData || !name.startsWith('__keyspace@')) return true;
  return session.maySee({ channel: latin1Bytes(name), payload: new Uint8Array(0) });
}

function counting(kind: SubscribedTopicFilter['kind']): Code {
  return reporting(
    ({ args }) => ({ kind, names: argTexts(args, 2) }),
    (totals, { names = [] }) => names.flatMap((name) => [latin1Bytes(name), totals.get(name) ?? 0]),
  );
}

/** Builds a subcommand from its parser, which returns a query or an error reply, and the formatter of its reply. */
function reporting(
  parse: (call: Call) => SubscribedTopicFilter | string,
  format: (totals: Totals, query: SubscribedTopicFilter) => ReplyValue,
): Code {
  const render = (
    { session }: Call,
    query: SubscribedTopicFilter,
    counts: readonly SubscriberCount[],
  ): ReplyRenderer => {
    const totals = new Map<string, number>();
    for (const { name, count } of counts) {
      if (query.kind !== 'channel' || maySeeChannel(session, name)) totals.set(name, (totals.get(name) ?? 0) + count);
    }
    const nameBytes = [...(query.names ?? totals.keys())].reduce((sum, { length }) => sum + length, 0);
    return withReplyMemoryAccounting(nameBytes, (reply) => reply.value(format(totals, query)));
  };
  return {
    run(call): void {
      const query = parse(call);
      if (typeof query === 'string') call.reply.error(query);
      else render(call, query, call.node.broker.subscriptions.list(query))(call.reply);
    },
    async onRing(call, _ring, { keyScope }): Promise<ReplyRenderer> {
      const { ring, subscriptions } = call.node.broker;
      const query = parse(call);
      if (typeof query === 'string') return renderError(query);
      const own = subscriptions.list(query);
      return render(call, query, keyScope === 'node' || ring === undefined ? own : own.concat(await ring.ask(query)));
    },
  };
}
