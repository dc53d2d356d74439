/**
 * Copies the pages of one collection to the position of its key, as a long `COPY` onto the key itself would. Writes to
 * the key wait meanwhile. The elements do not change, so the new head keeps the rank of the old one against hints, and
 * does not make WATCH fail.
 */
import { ByteRange } from '@torc/base/byte-range';
import { slotOf } from '@torc/base/position';
import type { CollectionType } from '@torc/base/record/value-type';
import { copyPages } from '@torc/collections/copy';
import type { EngineKey } from '@torc/storage/key';
import type { NodeParts } from '../node-parts.ts';
import { HOLD_ENDED, HoldSlicer } from '../store/hold-slicer.ts';
import type { KeyHold } from '../store/key-hold.ts';
import type { PageBuilderHost } from '../store/page-builder.ts';
import { ReadView } from '../store/views.ts';

export interface RelocationParts {
  readonly node: PageBuilderHost & { whileOpen<T>(work: Promise<T>): Promise<T> };
  readonly parts: Pick<NodeParts, 'collector' | 'holds' | 'ports' | 'recordStore'>;
}

/** Makes one attempt, which a write to the key or a loss of leadership ends early. Throws if a write is rejected. */
export async function relocateCollection(host: RelocationParts, partition: number, key: EngineKey): Promise<void> {
  const { holds, ports } = host.parts;
  await Promise.all(holds.on(key).map(({ waited }) => waited));
  await holds.waitForVacancy(false, false);
  const hold = holds.open({ partition });
  try {
    const slicer = new HoldSlicer(host.node, ports.clock, hold);
    slicer.storePagesEarly();
    await slicer.run(copySteps(hold, key));
    slicer.requireHold();
    replaceHead(host, hold, key);
  } catch (error) {
    if (error !== HOLD_ENDED) throw error;
  } finally {
    hold.close('released');
  }
}

function* copySteps(
  { keyspace }: KeyHold,
  { bucket, bytes, start, end, position }: EngineKey,
): Generator<void, void, void> {
  const view = new ReadView();
  const source = keyspace.openCollection(bucket, bytes, start, end, view);
  const identity = source?.head.identity;
  if (source === undefined || identity === undefined || slotOf(identity.position) === slotOf(position)) return;
  const emptyHead = ByteRange.of(view.bytes.slice(view.valueStart, view.valueEnd));
  const shape = { type: view.type as CollectionType, emptyHead, expiresAtMs: view.expiresAtMs };
  yield* copyPages(source, keyspace.newCollection(bucket, bytes, start, end, shape));
}

function replaceHead({ node, parts: { recordStore } }: RelocationParts, hold: KeyHold, key: EngineKey): void {
  const store = (): void => {
    if (hold.apply() === 'written') node.probe.reached('layout: a renamed collection was relocated');
  };
  node.engine.withLoaded(() => {
    const stamp = recordStore.winnerStampOf(key);
    node.writeAside(hold.partition, () => recordStore.rewriteHead(stamp, store));
  });
}
