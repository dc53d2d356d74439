/** DELEX (Redis) and DELIFEQ (Valkey): commands that delete a key depending on its value. */
import { STRING, visibleTypeOf } from '@torc/base/record/value-type';
import type { CommandArgs } from '../args.ts';
import type { Call } from '../call.ts';
import { wrongArity } from '../errors.ts';
import { deleteKey, readKey, writeKey } from '../key-access.ts';
import { notifyKeyspaceEvent } from '../pubsub/notify.ts';
import { INTEGER_ONE_REPLY, type CommandTableRow } from '../table/row.ts';
import {
  BAD_DIGEST,
  type ValueComparisonOption,
  parseValueComparisonArg,
  hasWrongDigestLength,
  passesValueComparison,
} from './comparison.ts';

const delex: CommandTableRow = {
  name: 'delex',
  writes: true,
  flags: ['fast'],
  keySpecs: [{ flags: ['RW', 'delete', 'variable_flags'] }],
  since: '8.4.0',
  summary: 'Deletes a key, optionally only if its value or digest passes a comparison.',
  syntax: 'key [IFEQ value | IFNE value | IFDEQ digest | IFDNE digest]',
  isHintable: isUnconditional,
  isSeparable: isUnconditional,
  replyIfChanged: INTEGER_ONE_REPLY,
  run(call): void {
    const { args, reply } = call;
    if (isUnconditional(args)) return answer(call, deleteKey(call, 1));
    if (args.count !== 4) return reply.error(wrongArity(delex));
    // As in Redis, the condition is validated only if the key exists.
    if (!readKey(call, 1)) return reply.integer(0);
    if (visibleTypeOf(call.view.type) !== STRING)
      return reply.error('ERR Key should be of string type if conditions are specified');
    const comparison = parseValueComparisonArg(args, 2);
    if (comparison === undefined) return reply.error('ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE');
    if (hasWrongDigestLength(comparison, args, 3)) return reply.error(BAD_DIGEST);
    answer(call, deleteIf(call, comparison, 3));
  },
};

function isUnconditional({ count }: CommandArgs): boolean {
  return count === 2;
}

const delifeq: CommandTableRow = {
  name: 'delifeq',
  writes: true,
  flags: ['fast'],
  keySpecs: [{ flags: ['RM', 'delete'] }],
  since: '9.0.0',
  summary: 'Deletes a key if it has the given value.',
  syntax: 'key value',
  replyIfChanged: INTEGER_ONE_REPLY,
  run(call): void {
    answer(call, readKey(call, 1) && deleteIf(call, 'ifeq', 2));
  },
};

/** Deletes the key in argument 1, which the caller must just have read, if it satisfies the comparison. */
function deleteIf(call: Call, comparison: ValueComparisonOption, operandArg: number): boolean {
  if (!passesValueComparison(call, comparison, operandArg)) return false;
  call.next.deletion();
  writeKey(call, 1);
  return true;
}

function answer(call: Call, wasDeleted: boolean): void {
  if (wasDeleted) notifyKeyspaceEvent(call, 'del', 1);
  call.reply.integer(wasDeleted ? 1 : 0);
}

export const DELEX_COMMANDS: readonly CommandTableRow[] = [delex, delifeq];
