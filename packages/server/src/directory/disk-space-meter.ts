/** Combines the sizes of the files in the data directory with the node's estimates of what they contain. */
import { diskLimitOf } from '@torc/base/disk-limits';
import type { Clock } from '@torc/base/ports/clock';
import type { TorcNode } from '@torc/node/node';
import { storedOverheadOf } from '@torc/control/status/stored-overhead';
import { RESERVE_MARGIN } from '@torc/storage/maintenance/full-disk';
import { type DiskSpace, noSpaceByKind, type SpaceKind } from './disk-space.ts';
import { type DirectoryUsage, measureDirectory } from './disk-usage.ts';
import type { DataDirectoryFiles } from './data-directory-files.ts';

/** Measuring examines every file, so frequent callers get a result of up to this age. */
const MAX_AGE_MS = 10_000;

export class DiskSpaceMeter {
  readonly #node: TorcNode;
  readonly #clock: Clock;
  readonly #files: DataDirectoryFiles | undefined;
  #last: { readonly space: DiskSpace; readonly atMs: number; readonly wasFull: boolean } | undefined;

  /** A node whose data is not in the file system has no `files`. */
  constructor(node: TorcNode, clock: Clock, files: DataDirectoryFiles | undefined) {
    this.#node = node;
    this.#clock = clock;
    this.#files = files;
  }

  measure(): DiskSpace {
    const { engine } = this.#node;
    const usage = this.#measureFiles();
    const bytes = { ...usage.bytes };
    const reassign = (from: SpaceKind, to: SpaceKind, wantedBytes: number): void => {
      const movedBytes = Math.min(bytes[from], Math.round(wantedBytes));
      bytes[from] -= movedBytes;
      bytes[to] += movedBytes;
    };
    const { garbageBytes, tombstoneBytes, hintBytes } = storedOverheadOf(this.#node);
    reassign('data', 'tombstones', tombstoneBytes);
    reassign('data', 'garbage', garbageBytes);
    reassign('log', 'hints', hintBytes);
    reassign('data', 'hints', hintBytes - bytes.hints);
    const { wantedBytes, lastError } = engine.parts.reserve;
    const limit = diskLimitOf(lastError);
    const space = { ...usage, bytes, neededBytes: RESERVE_MARGIN * wantedBytes, ...(limit !== undefined && { limit }) };
    this.#last = { space, atMs: this.#clock.monotonicMs(), wasFull: engine.isFull };
    return space;
  }

  recent(): DiskSpace {
    const last = this.#last;
    const { isFull, parts } = this.#node.engine;
    const isSame = last?.wasFull === isFull && last.space.limit === diskLimitOf(parts.reserve.lastError);
    return isSame && this.#clock.monotonicMs() - last.atMs < MAX_AGE_MS ? last.space : this.measure();
  }

  #measureFiles(): DirectoryUsage {
    const files = this.#files;
    if (files === undefined) return { bytes: noSpaceByKind(), largest: [], outsideBytes: 0, freeBytes: null };
    const { versionSet, manifest } = this.#node.engine.parts;
    return measureDirectory(files.directory, {
      kindOfTable(number) {
        if (manifest.contents.tables.has(number)) return 'data';
        // A table that is not open is being written or deleted.
        return versionSet.table(number) === undefined ? 'temporary' : 'snapshots';
      },
      isRedisFile: (path) => files.redisPaths.includes(path),
    });
  }
}
