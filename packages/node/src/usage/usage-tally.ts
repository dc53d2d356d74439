/**
 * Counts the uses of one kind in one database, grouped by command and key prefixes, until the record
 * (`multi-slot-usage-record.ts`) saves them. Every use is counted, because a sample would miss a rare job beside a busy
 * program.
 */
import { MAX_GROUPS, type UsageGroup } from './usage-document.ts';

/** Keeps one command with random keys from filling the list. Published in `docs/reference/limits.md`. */
export const MAX_GROUPS_PER_COMMAND = 8;

/** Stands for the commands or key prefixes beyond the limits. */
const OTHERS = '*';

/** A call that sharding would affect. Its texts are printable ASCII, and most calls are counted without them. */
export interface MultiSlotUse {
  readonly command: string;
  /** Equal for uses with the same key prefixes. */
  readonly prefixHash: number;
  keyPrefixes(): readonly string[];
  example(): string;
}

export interface TalliedGroup extends UsageGroup {
  /** The uses since the last `take`. `example` and `atMs` describe the first of them. */
  count: number;
  example: string;
  atMs: number;
}

export class UsageTally {
  readonly #wallMs: () => number;
  readonly #groups: TalliedGroup[] = [];
  readonly #byCommand = new Map<string, Map<number | typeof OTHERS, TalliedGroup>>();

  constructor(wallMs: () => number) {
    this.#wallMs = wallMs;
  }

  /** Returns true if the use is the first of its group. */
  add(use: MultiSlotUse): boolean {
    const groupCount = this.#groups.length;
    const group = this.#groupOf(use);
    if (group.count === 0) {
      group.example = use.example();
      group.atMs = this.#wallMs();
    }
    group.count += 1;
    return this.#groups.length > groupCount;
  }

  /** Returns the groups that have new uses, and resets their counts. */
  take(): TalliedGroup[] {
    const used = this.#groups.filter(({ count }) => count > 0).map((group) => ({ ...group }));
    for (const group of this.#groups) group.count = 0;
    return used;
  }

  #groupOf(use: MultiSlotUse): TalliedGroup {
    const { command, prefixHash } = use;
    const groups = this.#byCommand.get(command);
    const known = groups?.get(prefixHash) ?? groups?.get(OTHERS);
    if (known !== undefined) return known;
    if (this.#groups.length >= MAX_GROUPS - 1)
      return this.#byCommand.get(OTHERS)?.get(OTHERS) ?? this.#create(OTHERS, OTHERS, [OTHERS]);
    return groups?.size === MAX_GROUPS_PER_COMMAND - 1
      ? this.#create(command, OTHERS, [OTHERS])
      : this.#create(command, prefixHash, use.keyPrefixes());
  }

  #create(command: string, id: number | typeof OTHERS, keyPrefixes: readonly string[]): TalliedGroup {
    const group = { command, keyPrefixes, count: 0, example: '', atMs: 0 };
    this.#groups.push(group);
    this.#byCommand.set(command, new Map(this.#byCommand.get(command)).set(id, group));
    return group;
  }
}
