/** XGROUP: creates and removes the consumer groups of a stream, and their consumers. */
import { Stream, EMPTY_STREAM_TEMPLATE } from '@torc/collections/types/stream';
import { StreamGroup } from '@torc/collections/types/stream-group';
import { type NumberOrBigInt64, ZERO_ID } from '@torc/collections/types/stream-id';
import type { Call } from '../call.ts';
import { argBytes, argBytesWithinValueSizeLimit, newCollection, notifyCollectionChange } from '../collection-access.ts';
import { subcommandSyntaxError, abortCommand } from '../errors.ts';
import { notifyKeyspaceEvent } from '../pubsub/notify.ts';
import { timeSlicedCommandHandler, type TimeSlicedSteps } from '../slicing/sliced.ts';
import { ENTRIES_PER_YIELD } from '../slicing/yield-pacer.ts';
import type { ContainerCommandRow } from '../table/row.ts';
import { createConsumer, findGroup, openStream, requireConsumerGroupOfSubcommand } from './stream-access.ts';
import { parseIdArg, argEqualsChar, parseLongArg, parseIdOrMinMaxArg } from './stream-args.ts';

const NEEDS_KEY =
  'ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM option to create an empty stream automatically.';

export const xgroup: ContainerCommandRow = {
  name: 'xgroup',
  since: '5.0.0',
  helpSince: '5.0.0',
  summary: 'Manages the consumer groups of a stream.',
  shared: { writes: true, complexity: 'O(log N)' },
  subcommands: {
    create: {
      summary: 'Creates a group that will read the entries after an ID.',
      syntax: 'key group <id | $> [MKSTREAM] [ENTRIESREAD entries-read:integer]',
      flags: ['denyoom'],
      keySpecs: [{ flags: ['RW', 'insert'], first: 2 }],
      run: create,
    },
    createconsumer: {
      since: '6.2.0',
      summary: 'Adds a consumer to a group.',
      syntax: 'key group consumer',
      flags: ['denyoom'],
      keySpecs: [{ flags: ['RW', 'insert'], first: 2 }],
      run(call): void {
        const group = requireConsumerGroupOfSubcommand(call, requireStream(call));
        const isNew = group.consumer(argBytes(call, 4)) === undefined;
        if (isNew) createConsumer(call, group, 2, 4);
        call.reply.integer(Number(isNew));
      },
    },
    delconsumer: {
      summary: 'Removes a consumer and its pending entries, and returns their number.',
      complexity: 'O(log N) per pending entry',
      syntax: 'key group consumer',
      keySpecs: [{ flags: ['RW', 'delete'], first: 2 }],
      ...timeSlicedCommandHandler(deleteConsumer),
    },
    destroy: {
      summary: 'Removes a group with its consumers and pending entries.',
      syntax: 'key group',
      keySpecs: [{ flags: ['RW', 'delete'], first: 2 }],
      run(call): void {
        const group = findGroup(call, requireStream(call), 3);
        if (group === undefined) return call.reply.integer(0);
        group.destroy();
        notifyKeyspaceEvent(call, 'xgroup-destroy', 2);
        call.reply.integer(1);
      },
    },
    setid: {
      summary: 'Sets the ID after which a group reads on.',
      syntax: 'key group <id | $> [ENTRIESREAD entries-read:integer]',
      keySpecs: [{ flags: ['RW', 'update'], first: 2 }],
      run: setId,
    },
  },
};

function create(call: Call): void {
  const { args } = call;
  const { entriesRead, makesStream } = parseOptions(call, true);
  const existing = makesStream ? openStream(call, 2) : requireStream(call);
  if (args.count > 8) abortCommand(subcommandSyntaxError(args, 'XGROUP'));
  const id = argEqualsChar(args, 4, '$') ? (existing?.lastId ?? ZERO_ID) : parseIdArg(args, 4);
  if (findGroup(call, existing, 3) !== undefined) abortCommand('BUSYGROUP Consumer Group name already exists');
  const stream = existing ?? new Stream(newCollection(call, 2, EMPTY_STREAM_TEMPLATE));
  const group = StreamGroup.create(stream, argBytesWithinValueSizeLimit(call, 3));
  group.lastDeliveredId = id;
  group.entriesRead = atMostAdded(entriesRead, stream);
  group.save();
  notifyCollectionChange(call, 'xgroup-create', 2, stream.collection);
  call.reply.ok();
}

function setId(call: Call): void {
  const { args } = call;
  const { entriesRead } = parseOptions(call, false);
  const group = requireConsumerGroupOfSubcommand(call, requireStream(call));
  if (args.count > 7) abortCommand(subcommandSyntaxError(args, 'XGROUP'));
  group.lastDeliveredId = argEqualsChar(args, 4, '$') ? group.stream.lastId : parseIdOrMinMaxArg(args, 4);
  group.entriesRead = atMostAdded(entriesRead, group.stream);
  group.save();
  notifyKeyspaceEvent(call, 'xgroup-setid', 2);
  call.reply.ok();
}

function* deleteConsumer(call: Call): TimeSlicedSteps {
  const group = requireConsumerGroupOfSubcommand(call, requireStream(call));
  const consumer = group.consumer(argBytes(call, 4));
  if (consumer === undefined) return call.reply.integer(0);
  const { count } = group.pendingRanks(consumer);
  const removal = group.removeConsumer(consumer);
  for (let done = 1; removal.next().done !== true; done += 1) if (done % ENTRIES_PER_YIELD === 0) yield;
  notifyKeyspaceEvent(call, 'xgroup-delconsumer', 2);
  call.reply.integer(count);
}

function atMostAdded(
  entriesRead: NumberOrBigInt64 | undefined,
  { entriesAdded }: Stream,
): NumberOrBigInt64 | undefined {
  return entriesRead !== undefined && entriesRead > entriesAdded ? entriesAdded : entriesRead;
}

function requireStream(call: Call): Stream {
  return openStream(call, 2) ?? abortCommand(NEEDS_KEY);
}

function parseOptions(
  call: Call,
  isCreate: boolean,
): { entriesRead: NumberOrBigInt64 | undefined; makesStream: boolean } {
  const { args } = call;
  let entriesRead: NumberOrBigInt64 = -1;
  let makesStream = false;
  for (let arg = 5; arg < args.count; arg += 1) {
    if (isCreate && call.isWord(arg, 'mkstream')) makesStream = true;
    else if (call.isWord(arg, 'entriesread') && arg + 1 < args.count) {
      arg += 1;
      entriesRead = parseLongArg(args, arg);
      if (entriesRead < -1) abortCommand('ERR value for ENTRIESREAD must be positive or -1');
    } else abortCommand(subcommandSyntaxError(args, 'XGROUP'));
  }
  return { entriesRead: entriesRead === -1 ? undefined : entriesRead, makesStream };
}
