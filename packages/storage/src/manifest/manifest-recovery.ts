/**
 * Recovers the contents of the highest-numbered manifest. This module writes nothing. `manifest.ts` writes the
 * recovered contents to a new manifest before they are used.
 *
 * If that manifest is damaged, recovery normally fails. Using an older manifest would be unsafe, because it may list
 * deleted tables and lack the tables that replaced them. In salvage mode, recovery instead uses the newest manifest
 * whose initial snapshot is intact, and skips damaged frames. It reports every manifest and frame that it skips.
 */
import { DamageError } from '@torc/base/errors';
import { FILE_FORMAT_VERSION, FILE_HEADER_BYTES } from '../commit-log/frame.ts';
import type { LogFilePorts } from '../commit-log/log-file.ts';
import { manifestName, manifestNumbers } from '../commit-log/names.ts';
import type { StartupDamagePolicy, SkippedDamagedRegion } from '../commit-log/salvage.ts';
import { applyEdit, emptyManifestContents, salvageablePartOfEdit } from './contents.ts';
import type { KeyHashSeed } from '../key-hash.ts';
import type { DecodedEdit } from './edit-codec.ts';
import type { ManifestContents } from './edit.ts';
import { ManifestScan, type FrameWithOffset } from './manifest-scan.ts';

export interface RecoveredManifest {
  readonly contents: ManifestContents;
  /** The format version for the directory's new manifests and log segments. */
  readonly version: number;
  /** Numbers of the manifests found, ascending. Empty in a new directory. */
  readonly numbers: readonly number[];
  /** Number of edits after the snapshot. */
  readonly edits: number;
  /**
   * Size of the incomplete edit that a crash left at the end of the manifest. That edit was never reported as durable.
   */
  readonly cutBytes: number;
  /**
   * The number of the first log segment that recovery needs, according to the manifest edits that are certainly
   * durable. Those are all edits except the last, which might not have been synced.
   */
  readonly durableLogFloor: number;
  /** Whether a salvage skipped anything. If so, the old manifests are kept under other names. */
  readonly salvaged: boolean;
}

export function recoverManifest(ports: LogFilePorts, policy: StartupDamagePolicy): RecoveredManifest {
  const numbers = manifestNumbers(ports.disk.list(''));
  if (numbers.length === 0) {
    const secrets = ports.random.fork('hash keys');
    const contents = emptyManifestContents({ hashKey0: secrets.uint32() | 0, hashKey1: secrets.uint32() | 0 });
    return {
      contents,
      version: FILE_FORMAT_VERSION,
      numbers,
      edits: 0,
      cutBytes: 0,
      durableLogFloor: 0,
      salvaged: false,
    };
  }
  const gapsBefore = policy.gaps.length;
  let refusal: DamageError | undefined;
  for (const number of numbers.toReversed()) {
    try {
      const { contents, version, edits, cutBytes, durableLogFloor } = new ManifestReplay(ports, policy, number);
      const salvaged = policy.gaps.length > gapsBefore;
      return { contents, version, numbers, edits, cutBytes, durableLogFloor: salvaged ? 0 : durableLogFloor, salvaged };
    } catch (error) {
      if (!(error instanceof DamageError)) throw error;
      refusal ??= error;
      const detail = `${error.message}; this whole manifest is skipped`;
      policy.handle(error, gapOf(error, { toBytes: error.offset, firstBatch: 1, detail }));
      ports.probe.reached('manifest-given-up');
    }
  }
  throw refusal as DamageError;
}

/**
 * Replays one manifest file: its first frame, which is a snapshot of the contents, and then each edit. Damage in the
 * snapshot is an error even in salvage mode.
 */
class ManifestReplay {
  contents: ManifestContents;
  readonly version: number;
  edits = 0;
  cutBytes = 0;
  durableLogFloor = 0;
  readonly #policy: StartupDamagePolicy;
  readonly #scan: ManifestScan;
  /**
   * True once salvage mode has skipped a manifest edit. Later edits may depend on the skipped one, so only those parts
   * of them are applied that are consistent with the contents recovered so far.
   */
  #isLossy = false;

  constructor(ports: LogFilePorts, policy: StartupDamagePolicy, number: number) {
    this.#policy = policy;
    const cutDamage = ports.probe.planted('damage-cut-as-tail');
    this.#scan = new ManifestScan(ports.disk, manifestName(number), cutDamage);
    this.version = Math.max(this.#scan.version, FILE_FORMAT_VERSION);
    const [snapshot, ...places] = this.#scan.places as [FrameWithOffset, ...FrameWithOffset[]];
    const decoded = this.#scan.decode(snapshot);
    this.contents = this.#applied(emptyManifestContents(decoded.hashKeys as KeyHashSeed), decoded, snapshot);
    this.durableLogFloor = this.contents.logFloor;
    for (const place of places) this.#replayEdit(place);
    if (this.#scan.damage === undefined) {
      this.cutBytes = this.#scan.tailBytes;
      if (this.cutBytes > 0) ports.probe.reached('manifest-tail-cut');
    } else {
      this.#resumeAfterDamage(this.#scan.damage);
    }
  }

  #resumeAfterDamage(damage: DamageError): void {
    const behind = this.#policy.salvage ? this.#scan.framesAfterDamage() : [];
    const [next] = behind;
    const firstBatch = (this.#scan.places.at(-1)?.frame.batch ?? 0) + 1;
    const lastBatch = next === undefined ? {} : { lastBatch: next.frame.batch - 1 };
    const toBytes = next?.offset ?? this.#scan.fileBytes;
    this.#policy.handle(damage, gapOf(damage, { toBytes, firstBatch, ...lastBatch, detail: damage.message }));
    this.#isLossy = true;
    for (const place of behind) this.#replayEdit(place);
  }

  #replayEdit(place: FrameWithOffset): void {
    this.durableLogFloor = this.contents.logFloor;
    try {
      this.contents = this.#applied(this.contents, this.#scan.decode(place), place);
      this.edits += 1;
    } catch (error) {
      if (!(error instanceof DamageError)) throw error;
      const { batch } = place.frame;
      const facts = { toBytes: place.offset, firstBatch: batch, lastBatch: batch, detail: error.message };
      this.#policy.handle(error, gapOf(error, facts));
      this.#isLossy = true;
    }
  }

  #applied(contents: ManifestContents, { edit }: DecodedEdit, { offset }: FrameWithOffset): ManifestContents {
    const fitting = this.#isLossy ? salvageablePartOfEdit(contents, edit) : edit;
    return applyEdit(contents, fitting, (detail) => new DamageError(this.#scan.path, offset, detail));
  }
}

function gapOf(error: DamageError, facts: Omit<SkippedDamagedRegion, 'path' | 'fromBytes'>): SkippedDamagedRegion {
  const toBytes = Math.max(facts.toBytes, error.offset === 0 ? FILE_HEADER_BYTES : error.offset);
  return { path: error.path, fromBytes: error.offset, ...facts, toBytes };
}
