/**
 * Checks the promises of a search against the writes of its documents (`docs/using/search.md#promises`). It knows
 * nothing of rows. A write whose outcome is unknown may take effect at any later time.
 */

/** The indexed fields of a document. `version` is unique. */
export interface DocumentState {
  readonly color: string;
  readonly version: number;
}

export interface DocumentWrite {
  readonly sentMs: number;
  /** The last moment at which it may have taken effect. */
  readonly endedMs: number;
  readonly isCertain: boolean;
  /** Undefined if the key is afterwards no document of the index. */
  readonly state: DocumentState | undefined;
}

export interface SearchObservation {
  readonly query: string;
  readonly sentMs: number;
  readonly endedMs: number;
  readonly prefix: string;
  readonly matches: (state: DocumentState) => boolean;
  readonly count: number;
  /** All matches. A search without content has no states. */
  readonly hits: readonly { readonly name: string; readonly state?: DocumentState }[];
}

const NEVER_WRITTEN: DocumentWrite = { sentMs: -Infinity, endedMs: -Infinity, isCertain: true, state: undefined };

/** `writes` has only the keys whose whole history is known. `flushes` apply to all of them. */
export function checkSearch(
  search: SearchObservation,
  writes: ReadonlyMap<string, readonly DocumentWrite[]>,
  flushes: readonly DocumentWrite[],
): string | undefined {
  const { count, hits, matches, prefix } = search;
  const byName = new Map(hits.map((hit) => [hit.name, hit]));
  if (byName.size < hits.length) return 'returns a document twice';
  if (count !== hits.length) return `counts ${count} documents, but returns ${hits.length}`;
  const wrong = hits.find(({ name, state }) => !name.startsWith(prefix) || (state !== undefined && !matches(state)));
  if (wrong !== undefined) return `returns ${wrong.name}, which does not match`;
  for (const [name, own] of writes) {
    if (!name.startsWith(prefix)) continue;
    const states = statesDuring(search, [NEVER_WRITTEN, ...own, ...flushes]);
    const matching = states.filter((state) => state !== undefined && matches(state));
    const hit = byName.get(name);
    if (hit === undefined && matching.length === states.length) return `omits ${name}, which matched throughout`;
    const version = hit?.state?.version;
    if (hit !== undefined && !matching.some((state) => version === undefined || state?.version === version))
      return `returns ${name} in a state that it did not have meanwhile`;
  }
  return undefined;
}

/** Returns the states that a key may have had at some moment of the search. */
function statesDuring(search: SearchObservation, writes: readonly DocumentWrite[]): (DocumentState | undefined)[] {
  const acknowledged = writes.filter(({ isCertain, endedMs }) => isCertain && endedMs < search.sentMs);
  const lastSentMs = Math.max(...acknowledged.map(({ sentMs }) => sentMs));
  return writes.flatMap(({ sentMs, endedMs, state }) =>
    sentMs <= search.endedMs && endedMs >= lastSentMs ? [state] : [],
  );
}
