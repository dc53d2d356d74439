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
import { SLICE_MS } from '../pacing/pacer.ts';
import type { KeyHold } from '../store/key-hold.ts';
import { type PageBuilderHost, PageBuilder } from '../store/page-builder.ts';
import { ReadView } from '../store/views.ts';

const SLICE_PAGES = 256;

export interface RelocationParts {
  readonly node: PageBuilderHost & { whileOpen<T>(work: Promise<T>): Promise<T> };
  readonly parts: Pick<NodeParts, 'collector' | 'holds' | 'ports' | 'recordStore'>;
}

/** Makes one attempt, which a write to the key or a loss of leadership ends early. Throws if a write is rejected. */
export async function relocateCollection(host: RelocationParts, partition: number, key: EngineKey): Promise<void> {
  const { holds } = host.parts;
  await Promise.all(holds.on(key).map(({ waited }) => waited));
  await holds.waitForVacancy(false, false);
  const hold = holds.open({ partition });
  try {
    await copyInSlices(host, hold, key);
    if (hold.isValid) replaceHead(host, hold, key);
  } finally {
    hold.close('released');
  }
}

async function copyInSlices({ node, parts }: RelocationParts, hold: KeyHold, key: EngineKey): Promise<void> {
  const { clock, probe } = parts.ports;
  const isTiny = probe.cruel('tiny-slices');
  const builder = new PageBuilder(node, clock, hold, isTiny);
  const steps = copySteps(hold, key);
  let isDone = false as boolean;
  const slice = (): void => {
    const endMs = clock.monotonicMs() + SLICE_MS;
    for (let pages = isTiny ? 2 : SLICE_PAGES; pages > 0 && !isDone; pages -= 1) {
      isDone = steps.next().done === true;
      if (builder.isEntryFull() || clock.monotonicMs() >= endMs) return;
    }
  };
  while (hold.isValid) {
    node.engine.withLoaded(() => hold.run(slice));
    if (isDone) return;
    await builder.storePages();
    await node.engine.pause();
  }
}

function* copySteps({ keyspace }: KeyHold, { bucket, bytes, start, end, position }: EngineKey): Generator<void> {
  const view = new ReadView();
  const source = keyspace.openCollection(bucket, bytes, start, end, view);
  const identity = source?.head.identity;
  if (source === undefined || identity === undefined || slotOf(identity.position) === slotOf(position)) return;
  const emptyHead = ByteRange.of(view.bytes.slice(view.valueStart, view.valueEnd));
  const shape = { type: view.type as CollectionType, emptyHead, expiresAtMs: view.expiresAtMs };
  yield* copyPages(source, keyspace.newCollection(bucket, bytes, start, end, shape));
}

function replaceHead({ node, parts: { recordStore } }: RelocationParts, hold: KeyHold, key: EngineKey): void {
  const { running, stampAliases } = recordStore;
  node.engine.withLoaded(() => {
    const before = recordStore.stampOf(key);
    node.writeAside(hold.partition, () => {
      running.sentStamp = 1;
      try {
        if (hold.apply() !== 'written') return;
      } finally {
        running.sentStamp = 0;
      }
      stampAliases.add(before, recordStore.lastStamp);
      node.probe.reached('layout: a renamed collection was relocated');
    });
  });
}
