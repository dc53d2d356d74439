/**
 * TORC.GET, TORC.SIBLINGS and TORC.RESOLVE: commands that expose the versions of a key, with their causal context and
 * write IDs. A version is identified by a dot: the node that wrote it, and a timestamp.
 */
import { equalBytes, latin1Text } from '@torc/base/bytes';
import { decodeHex, operationIdText } from '@torc/base/hex';
import { encodeVector } from '@torc/base/record/vector-codec';
import { parseConsistencyOption, achievedConsistency } from '../routing/levels.ts';
import { requireStringType } from '../key-access.ts';
import type { CommandTableRow } from '../table/row.ts';
import { versionDotText, nodeIdsToMemberNames, localVersionsOfKey, lookUpVersions } from './records.ts';

const torcGet: CommandTableRow = {
  name: 'torc.get',
  flags: ['readonly'],
  keySpecs: [{ flags: ['RO', 'access'] }],
  group: 'string',
  since: '0.1.0',
  summary:
    'Returns a causal context for TORC.PUT, followed by the value, or by all concurrent values (siblings). With the MET option, the reply starts with the consistency achieved: `linearizable` or `eventual`.',
  syntax: 'key [LEVEL level] [MET]',
  optionsAt: 2,
  run(call): void {
    const { db, node, reply } = call;
    const met = achievedConsistency(call, 2);
    const level = parseConsistencyOption(call, 2, call.args.count - (met === undefined ? 0 : 1));
    if (typeof level === 'object') return reply.error(level.problem);
    const record = lookUpVersions(call);
    requireStringType(call.view);
    const live = node.live(db, record);
    reply.array((met === undefined ? 1 : 2) + live.length);
    if (met !== undefined) reply.text(met);
    reply.text(encodeVector(record?.vector ?? []).toHex());
    for (const { value } of live) reply.bulk(value, 0, value.length);
  },
};

const torcSiblings: CommandTableRow = {
  ...torcGet,
  name: 'torc.siblings',
  summary:
    'Returns all versions of a key, newest first. Each has its dot (node and timestamp), value (nil for a tombstone or a collection), expiry in ms and write ID.',
  syntax: 'key [LEVEL level]',
  optionsAt: 2,
  run(call): void {
    const { node, reply } = call;
    const level = parseConsistencyOption(call, 2);
    if (typeof level === 'object') return reply.error(level.problem);
    const siblings = lookUpVersions(call)?.siblings ?? [];
    reply.array(siblings.length);
    for (const { dot, value, tombstone, type, expiresAtMs = 0, id } of siblings) {
      reply.value([
        versionDotText(node, dot),
        tombstone === true || type !== undefined ? null : value,
        expiresAtMs,
        id === undefined ? '' : operationIdText(id),
      ]);
    }
  },
};

const HEX = /^0x([\da-f]+)$/i;

const torcResolve: CommandTableRow = {
  ...torcGet,
  name: 'torc.resolve',
  summary:
    'Looks up a write by its ID. Returns `applied` with its dot (node and timestamp) and replicas, or `not-seen`, which does not prove that the write failed.',
  syntax: 'key id [LEVEL level]',
  optionsAt: 3,
  run(call): void {
    const { node, reply } = call;
    const level = parseConsistencyOption(call, 3);
    if (typeof level === 'object') return reply.error(level.problem);
    const id = idBytes(call.copy(2));
    const found = localVersionsOfKey(call)?.siblings.find(
      (one) => one.id !== undefined && equalBytes(one.id, 0, one.id.length, id, 0, id.length),
    );
    const outcome = found === undefined ? 'not-seen' : 'applied';
    const dot = found === undefined ? null : versionDotText(node, found.dot);
    call.heldBy = (into, actors) => into.value({ outcome, dot, homes: nodeIdsToMemberNames(node, actors) });
    call.heldBy(reply, [node.identity.actor]);
  },
};

/** Parses a write ID in the form that an UNKNOWN error prints: hexadecimal after `0x`, or the client's own text. */
function idBytes(text: Uint8Array): Uint8Array {
  const digits = HEX.exec(latin1Text(text))?.[1];
  return (digits === undefined ? undefined : decodeHex(digits)) ?? text;
}

export const VERSION_READ_COMMANDS: readonly CommandTableRow[] = [torcGet, torcSiblings, torcResolve];
