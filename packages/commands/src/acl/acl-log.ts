/** The entries of ACL LOG: failed logins and denied commands, newest first. Repeats within a minute share one entry. */

export type DenialReason = 'auth' | 'command' | 'key' | 'channel' | 'database';

export interface AccessDenial {
  readonly reason: DenialReason;
  readonly context: 'toplevel' | 'multi' | 'lua';
  /** The command, key, channel or database to which access was denied, as a byte string. */
  readonly object: string;
  readonly username: string;
  /** The client's line in CLIENT LIST. */
  readonly clientInfo: string;
}

export interface AclLogEntry extends AccessDenial {
  readonly count: number;
  /** The monotonic time at which this denial last occurred. */
  readonly atMs: number;
}

/** Maximum number of ACL LOG entries. Published in `docs/reference/limits.md`. */
export const MAX_ACL_LOG_ENTRIES = 10_000;
const MERGE_WINDOW_MS = 60_000;

/** A new ACL LOG entry is compared with this many recent entries, to find one that it repeats. */
const MERGE_LOOKBACK = 10;

export class AclLog {
  /** Totals since the start. ACL LOG RESET does not clear them. */
  readonly totals: Record<DenialReason, number> = { auth: 0, command: 0, key: 0, channel: 0, database: 0 };
  maxLength = 128;
  #entries: AclLogEntry[] = [];

  get entries(): readonly AclLogEntry[] {
    return this.#entries;
  }

  add(denied: AccessDenial, atMs: number): void {
    this.totals[denied.reason] += 1;
    const at = this.#entries
      .slice(0, MERGE_LOOKBACK)
      .findIndex((entry) => isSame(entry, denied) && atMs - entry.atMs <= MERGE_WINDOW_MS);
    const [earlier] = at < 0 ? [] : this.#entries.splice(at, 1);
    this.#entries.unshift({ ...denied, count: (earlier?.count ?? 0) + 1, atMs });
    this.#entries.length = Math.min(this.#entries.length, this.maxLength);
  }

  reset(): void {
    this.#entries = [];
  }
}

function isSame(a: AccessDenial, b: AccessDenial): boolean {
  return a.reason === b.reason && a.context === b.context && a.object === b.object && a.username === b.username;
}
