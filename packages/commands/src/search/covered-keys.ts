/**
 * Lists the keys under an index's prefixes, for `FT.DROPINDEX DD`, which must also work during a build. A key that
 * exists throughout is listed exactly once, and no key twice.
 *
 * The listing goes in name order, and starts the database's key index. If a node lacks that index, a scan of the whole
 * database finds the names that are still to come.
 */
import { latin1Bytes, latin1Text } from '@torc/base/bytes';
import { runEagerly } from '@torc/base/eager';
import { ringPositionOf } from '@torc/base/position';
import type { ValueType } from '@torc/base/record/value-type';
import type { KeyWalkOptions } from '@torc/node/store/key-walk';
import { coversKey, type Schema } from '@torc/search/index/schema';
import { nameRangeAfter, nameRangeOfPrefix } from '@torc/storage/key-index/name-range';
import { TYPE_OF_SOURCE } from '@torc/node/search/stored-documents';
import type { Call } from '../call.ts';
import { abortCommand } from '../errors.ts';
import { readNamePage } from '../keys/name-pages.ts';
import { errorReplyOfRejection } from '../render.ts';
import { scanConsistencyLevelOf } from '../routing/levels.ts';
import { MAX_RING_POSITION, PAGE_KEYS, scanRingKeys } from '../routing/ring-listing.ts';
import type { SearchRun } from './search-run.ts';

/** A page may be empty, and may have keys of other types. */
type PageVisitor = (keys: readonly Uint8Array[]) => Promise<void>;

export async function forEachCoveredPage(run: SearchRun, schema: Schema, visit: PageVisitor): Promise<void> {
  const from = schema.prefixes.includes('') ? '' : await listInNameOrder(run, schema, visit);
  if (from === undefined) return;
  const isWanted = (key: Uint8Array): boolean => {
    const name = latin1Text(key);
    return name >= from && coversKey(schema, name);
  };
  const visitWanted: PageVisitor = async (keys) => {
    run.check();
    await visit(keys.filter(isWanted));
    run.check();
  };
  const { call } = run;
  await (call.ringHost === undefined
    ? scanThisNode(call, TYPE_OF_SOURCE[schema.source], visitWanted)
    : scanRing(call, visitWanted));
}

/** Resolves to `undefined` at the end, or else to the name from which a scan must take over. */
async function listInNameOrder(run: SearchRun, schema: Schema, visit: PageVisitor): Promise<string | undefined> {
  const type = TYPE_OF_SOURCE[schema.source];
  for (const prefix of disjointPrefixes(schema.prefixes).map(latin1Bytes)) {
    if (prefix.length > run.call.node.limits.keyBytes) continue;
    for (let range = nameRangeOfPrefix(prefix); ;) {
      const page = await runEagerly(readNamePage(run.call, { prefix, range, type, count: PAGE_KEYS, indexWaitMs: 0 }));
      run.check();
      if ('outcome' in page) {
        const mayLackIndex = page.code === 'unsupported' || page.code === 'unavailable';
        return mayLackIndex ? latin1Text(range.from) : abortCommand(errorReplyOfRejection(page));
      }
      await visit(page.keys);
      run.check();
      if (page.last === undefined) break;
      range = nameRangeAfter(range, page.last);
    }
  }
  return undefined;
}

/** Sorts the prefixes, and omits those that a shorter one includes. */
function disjointPrefixes(prefixes: readonly string[]): string[] {
  const disjoint: string[] = [];
  for (const prefix of prefixes.toSorted()) {
    const last = disjoint.at(-1);
    if (last === undefined || !prefix.startsWith(last)) disjoint.push(prefix);
  }
  return disjoint;
}

async function scanThisNode({ db, node }: Call, wanted: ValueType, visit: PageVisitor): Promise<void> {
  for (let start: Pick<KeyWalkOptions, 'from' | 'afterKey'> = { from: 0 }; ;) {
    const keys: Uint8Array[] = [];
    const next = await node.keys(db, { ...start, to: MAX_RING_POSITION, maxKeys: PAGE_KEYS }, (key, type) => {
      if (type === wanted) keys.push(key.bytes.slice(key.start, key.end));
      return false;
    });
    await visit(keys);
    if (next === undefined) return;
    start = 'place' in next ? { from: next.place.position, afterKey: next.place.key } : { from: next.nextPosition };
  }
}

/** A page may repeat keys of the position at which the last one ended. */
async function scanRing(call: Call, visit: PageVisitor): Promise<void> {
  const { db, ringHost } = call;
  let lastPosition = -1;
  const namesAtLast = new Set<string>();
  const isNew = ({ position, name }: { position: number; name: string }): boolean => {
    if (position < lastPosition) return false;
    if (position > lastPosition) namesAtLast.clear();
    lastPosition = position;
    return namesAtLast.size < namesAtLast.add(name).size;
  };
  const take = async (keys: readonly Uint8Array[]): Promise<boolean> => {
    const placed = keys.map((key) => ({ key, name: latin1Text(key), position: ringPositionOf(key, 0, key.length) }));
    const fresh = placed.sort((a, b) => a.position - b.position).filter(isNew);
    await visit(fresh.map(({ key }) => key));
    return false;
  };
  const failed =
    ringHost && (await scanRingKeys(call, ringHost.ring, { db, level: scanConsistencyLevelOf(call), take }));
  if (failed !== undefined) abortCommand(errorReplyOfRejection(failed));
}
