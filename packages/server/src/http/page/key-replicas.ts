/** Reads the replicas of a key from the reply of TORC.EXPLAIN, which runs on this node. */
import type { DatabaseAndKey, KeyReplicas, Replica } from '@torc/dashboard/model';
import { ErrorReply } from '@torc/wire/resp/reply';
import { parseOptionallyQuotedBytes } from '../../bytes-text.ts';
import { UNSHARDED_PLACEMENT_CLASS } from '../../status.ts';
import { HttpError } from '../http-error.ts';
import type { RequestCommandRunner } from '../request-command-runner.ts';

const WITHOUT_VALUE = /^no record$|\bdeleted$/;

export async function readKeyReplicas(caller: RequestCommandRunner, name: DatabaseAndKey): Promise<KeyReplicas> {
  const key = parseOptionallyQuotedBytes(name.key);
  // The lookup is sent while the user types, and each denied command would add an entry to the ACL log.
  if (!caller.mayRun(['TORC.EXPLAIN', key], name.db)) {
    throw new HttpError('NOPERM', 'This user may not run TORC.EXPLAIN on this key.');
  }
  // A replica's record does not show that its key has expired or been flushed.
  const commands = ['TORC.EXPLAIN', 'EXISTS'].map((one) => [one, key]).filter((args) => caller.mayRun(args, name.db));
  const [lines, count] = await caller.pipeline(commands, { db: name.db });
  if (lines instanceof ErrorReply) throw HttpError.from(lines);
  const found = parseKeyReplicas((lines as Uint8Array[]).map((line) => Buffer.from(line).toString()));
  const isMissing = count === 0 || found.replicas.some(({ isLeader, held }) => isLeader && WITHOUT_VALUE.test(held));
  return { ...found, isMissing };
}

export function parseKeyReplicas(lines: readonly string[]): Omit<KeyReplicas, 'isMissing'> {
  const find = (pattern: RegExp): string[] => lines.flatMap((line) => pattern.exec(line)?.slice(1) ?? []);
  const [slot, position] = find(/^key: .*, slot (\d+), position (0x[\da-f]+)$/);
  const [partition, placementClass] = find(/^partition: (\d+)(?: of class ([^,]+))?,/);
  return {
    slot: Number(slot),
    position: Number(position) / 2 ** 32,
    partition: partition === undefined || placementClass === UNSHARDED_PLACEMENT_CLASS ? null : Number(partition),
    replicas: partition === undefined ? [onlyReplica(find(/^(?:winner|sibling|damaged): (.*)$/))] : ringReplicas(lines),
  };
}

function onlyReplica(versions: readonly string[]): Replica {
  return { node: null, isLeader: true, match: 'same', held: versions.join('; ') || 'no record' };
}

function ringReplicas(lines: readonly string[]): Replica[] {
  const leader = lines.flatMap((line) => /^leader: ([^\s,]+)(?:,|$)/.exec(line)?.[1] ?? [])[0];
  const replicas = lines.flatMap((line) => {
    const [, node, held = ''] = /^replica \d+: ([^\s,]+).*?, (?:up|rebuilding|down): (.*)$/.exec(line) ?? [];
    return node === undefined ? [] : [{ node, held, isKnown: !/^(did not answer|cannot be read)/.test(held) }];
  });
  const leading = replicas.find(({ node, isKnown }) => node === leader && isKnown);
  return replicas.map(({ node, held, isKnown }) => ({
    node,
    isLeader: node === leading?.node,
    match: !isKnown || leading === undefined ? 'unknown' : held === leading.held ? 'same' : 'differs',
    held,
  }));
}
