/** XDELEX and XACKDEL: delete entries by their IDs, with a policy for the groups that refer to them. */
import type { Stream } from '@torc/collections/types/stream';
import type { StreamGroup } from '@torc/collections/types/stream-group';
import { SYNTAX_ERROR } from '../args.ts';
import type { Call } from '../call.ts';
import { abortCommand } from '../errors.ts';
import { notifyKeyspaceEvent } from '../pubsub/notify.ts';
import { timeSlicedCommandHandler, type TimeSlicedSteps } from '../slicing/sliced.ts';
import { ENTRIES_PER_YIELD } from '../slicing/yield-pacer.ts';
import type { CommandTableRow } from '../table/row.ts';
import { parseCountArg } from '../values/number-args.ts';
import {
  ENTRY_DELETION_POLICY_SYNTAX,
  parseEntryDeletionPolicyArg,
  type EntryDeletionPolicy,
  GroupsReferringToEntryFinder,
} from './references.ts';
import { findGroup, lookUpStream, openStream } from './stream-access.ts';
import { parseIdArg } from './stream-args.ts';

/** The reply for each ID. */
const NOT_FOUND = -1;
const DELETED = 1;
const STILL_REFERENCED = 2;

const SHARED: Partial<CommandTableRow> = {
  complexity: 'O(log N) per ID; with DELREF or ACKED, per ID and group',
  writes: true,
  flags: ['fast'],
  isQuick: false,
};

interface Deletion {
  readonly policy: EntryDeletionPolicy;
  /** The index of the first ID among the arguments. */
  readonly first: number;
  readonly count: number;
}

const xdelex: CommandTableRow = {
  ...SHARED,
  name: 'xdelex',
  since: '8.2.0',
  summary: 'Deletes entries of a stream. Returns for each ID 1 (deleted), -1 (not found) or 2 (still referenced).',
  syntax: `key ${ENTRY_DELETION_POLICY_SYNTAX} IDS {numids:integer id ...}`,
  keySpecs: [{ flags: ['RW', 'delete'] }],
  ...timeSlicedCommandHandler((call) => {
    const stream = openStream(call, 1);
    const deletion = parseDeletion(call, 2);
    return stream === undefined ? replyNotFound(call, deletion) : deleteEntries(call, deletion, stream);
  }),
};

const xackdel: CommandTableRow = {
  ...SHARED,
  name: 'xackdel',
  since: '8.2.0',
  summary: 'Acknowledges pending entries of a group, and deletes them like XDELEX.',
  syntax: `key group ${ENTRY_DELETION_POLICY_SYNTAX} IDS {numids:integer id ...}`,
  keySpecs: [{ flags: ['RW', 'update', 'delete'] }],
  ...timeSlicedCommandHandler((call) => {
    const group = findGroup(call, lookUpStream(call, 1), 2);
    const deletion = parseDeletion(call, 3);
    return group === undefined ? replyNotFound(call, deletion) : deleteEntries(call, deletion, group.stream, group);
  }),
};

/** With a group, only its pending entries are deleted, and they are acknowledged first. */
function* deleteEntries(
  call: Call,
  { policy, first, count }: Deletion,
  stream: Stream,
  group?: StreamGroup,
): TimeSlicedSteps {
  const { args, reply } = call;
  const references = new GroupsReferringToEntryFinder(stream);
  const { length } = stream;
  reply.array(count);
  for (let index = 0; index < count; index += 1) {
    // An invalid ID aborts the command, which drops its earlier changes.
    const id = parseIdArg(args, first + index);
    if (group?.removePending(id) === false) reply.integer(NOT_FOUND);
    else if (policy === 'acked' && (yield* references.isReferenced(id))) reply.integer(STILL_REFERENCED);
    else {
      if (policy === 'delref') yield* references.removePending(id);
      reply.integer(stream.delete(id) || group !== undefined ? DELETED : NOT_FOUND);
    }
    if ((index + 1) % ENTRIES_PER_YIELD === 0) yield;
  }
  if (stream.length < length) notifyKeyspaceEvent(call, 'xdel', 1);
}

function* replyNotFound({ reply }: Call, { count }: Deletion): TimeSlicedSteps {
  reply.array(count);
  for (let done = 1; done <= count; done += 1) {
    reply.integer(NOT_FOUND);
    if (done % ENTRIES_PER_YIELD === 0) yield;
  }
}

/** The policy may precede or follow the IDs. */
function parseDeletion(call: Call, firstOption: number): Deletion {
  const { args } = call;
  let policy: EntryDeletionPolicy | undefined;
  let first = 0;
  let count = 0;
  for (let arg = firstOption; arg < args.count;) {
    if (call.isWord(arg, 'ids') && arg + 1 < args.count) {
      first = arg + 2;
      count = parseCountArg(call, arg + 1, 1, 'ERR Number of IDs must be a positive integer');
      if (count > args.count - first) abortCommand('ERR The `numids` parameter must match the number of arguments');
      arg = first + count;
    } else {
      policy =
        (policy === undefined ? parseEntryDeletionPolicyArg(args, arg) : undefined) ?? abortCommand(SYNTAX_ERROR);
      arg += 1;
    }
  }
  return { policy: policy ?? 'keepref', first, count };
}

export const XDELEX_COMMANDS: readonly CommandTableRow[] = [xackdel, xdelex];
