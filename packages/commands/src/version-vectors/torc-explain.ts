/** TORC.EXPLAIN: traces a read of a key. On a ring it also shows the key's replicas and what each holds. */
import { DamageError } from '@torc/base/errors';
import type { TorcNode } from '@torc/node/node';
import { EngineKey } from '@torc/storage/key';
import { renderError } from '../render.ts';
import { parseConsistencyOption } from '../routing/levels.ts';
import type { CommandTableRow } from '../table/row.ts';

export const torcExplain: CommandTableRow = {
  name: 'torc.explain',
  flags: ['readonly'],
  keySpecs: [{ flags: ['RO', 'access'] }],
  group: 'generic',
  since: '0.1.0',
  summary: 'Traces a read of a key: the places searched, the versions found, and the cost.',
  syntax: 'key [LEVEL level]',
  run(call): void {
    const { args, node, reply } = call;
    const level = parseConsistencyOption(call, 2);
    if (typeof level === 'object') return reply.error(level.problem);
    reply.value(node.explain(call.db, args.bytes, args.starts[1] as number, args.ends[1] as number));
  },
  async onRing(call, ring) {
    const level = parseConsistencyOption(call, 2);
    if (typeof level === 'object') return renderError(level.problem);
    const { db, node } = call;
    const key = call.copy(1);
    const here = await explainHere(node, db, key);
    const lines = await ring.explain(db, key, level);
    return (reply) => reply.value([...lines, ...here.map((line) => `this node: ${line}`)]);
  },
};

/**
 * Traces a read of the key from this node's own storage. Returns the trace's lines, except the first, which names the
 * key.
 */
async function explainHere(node: TorcNode, db: number, key: Uint8Array): Promise<string[]> {
  try {
    await node.load([new EngineKey().pointAt(db, key, 0, key.length)]);
  } catch (error) {
    // Ignore a data corruption error here, because the read trace below reports the corruption.
    if (!(error instanceof DamageError)) throw error;
  }
  return node.withLoaded(() => node.explain(db, key, 0, key.length)).slice(1);
}
