/**
 * Checks a history of transactions that append to lists and read them, for atomicity and strict serializability.
 *
 * Each append adds a mark that names its transaction and all keys that the transaction appends to. The final lists thus
 * give the order of each key's writes, and a read shows exactly which of them it follows. So no search is needed: the
 * history is legal if these dependencies and the order of real time have no cycle. The method is that of Elle
 * (Kingsbury and Alvaro, 2020).
 */

export interface ListAppendCall {
  readonly name: string;
  /** The positions of the request and its reply among all events of the history. */
  readonly sent: number;
  readonly replied: number;
  readonly outcome: 'applied' | 'rejected' | 'unknown';
  readonly appends: boolean;
  /** The lists that it saw before its own appends. */
  readonly reads: ReadonlyMap<string, readonly string[]>;
}

type Lists = ReadonlyMap<string, readonly string[]>;

export function appendMarkOf(name: string, keys: readonly string[]): string {
  return `${name}:${keys.join()}`;
}

/** Parses a string or a list in which a space follows each mark. */
export function marksOf(reply: unknown): string[] {
  return [reply].flat().join('').split(' ').slice(0, -1);
}

/** Returns the first violation, if there is one. */
export function checkListAppends(calls: readonly ListAppendCall[], final: Lists): string | undefined {
  return checkAtomicity(calls, final) ?? checkReads(calls, final) ?? checkOrder(calls, final);
}

function nameOf(mark: string): string {
  return mark.slice(0, mark.indexOf(':'));
}

function checkAtomicity(calls: readonly ListAppendCall[], final: Lists): string | undefined {
  const stored = new Set<string>();
  for (const mark of new Set([...final.values()].flat())) {
    const name = nameOf(mark);
    if (stored.has(name)) return `${name} ran twice`;
    stored.add(name);
    for (const key of mark.slice(name.length + 1).split(',')) {
      const count = final.get(key)?.filter((other) => other === mark).length ?? 0;
      if (count !== 1) return `${key} has the append ${mark} ${count} times`;
    }
  }
  for (const { name, outcome, appends } of calls) {
    if (outcome === 'rejected' && stored.has(name)) return `${name} was rejected, but has appended`;
    if (outcome === 'applied' && appends && !stored.has(name)) return `${name} was acknowledged, but is lost`;
  }
  return undefined;
}

function checkReads(calls: readonly ListAppendCall[], final: Lists): string | undefined {
  for (const { name, reads } of calls) {
    for (const [key, seen] of reads) {
      const wrong = seen.find((mark, at) => final.get(key)?.[at] !== mark);
      if (wrong !== undefined) return `${name} read ${wrong} in ${key}, where the final list does not have it`;
    }
  }
  return undefined;
}

/** Orders the calls topologically. A call without a reply may take effect at any time after it was sent. */
function checkOrder(calls: readonly ListAppendCall[], final: Lists): string | undefined {
  const predecessors = new Map(calls.map(({ name }) => [name, new Set<string>()]));
  const order = (first: string | undefined, then: string | undefined): void => {
    if (first !== undefined && then !== undefined && first !== then) predecessors.get(then)?.add(first);
  };
  const writers = new Map([...final].map(([key, marks]) => [key, marks.map(nameOf)]));
  for (const names of writers.values()) for (const [at, name] of names.entries()) order(names[at - 1], name);
  for (const { name, reads } of calls) {
    for (const [key, { length }] of reads) {
      order(writers.get(key)?.[length - 1], name);
      order(name, writers.get(key)?.[length]);
    }
  }
  const left = new Map(calls.map((call) => [call.name, call]));
  const awaitedBy = ({ name }: ListAppendCall): string[] =>
    [...(predecessors.get(name) ?? [])].filter((one) => left.has(one));
  // The earliest event of each list is at its end.
  const unsent = calls.toSorted((a, b) => b.sent - a.sent);
  const replies = calls.filter(({ outcome }) => outcome === 'applied').sort((a, b) => b.replied - a.replied);
  for (let candidates: ListAppendCall[] = []; left.size > 0;) {
    while (replies.length > 0 && !left.has(replies.at(-1)?.name ?? '')) replies.pop();
    const firstReply = replies.at(-1)?.replied ?? Infinity;
    candidates = candidates.filter(({ name }) => left.has(name));
    while ((unsent.at(-1)?.sent ?? Infinity) < firstReply) candidates.push(unsent.pop() as ListAppendCall);
    const ready = candidates.filter((call) => awaitedBy(call).length === 0);
    if (ready.length === 0) {
      const reasons = candidates.map((call) => `${call.name} must follow ${awaitedBy(call).join(' and ')}`);
      return `no serial order explains the replies: by real time one of these is next, but ${reasons.join('; ')}`;
    }
    for (const { name } of ready) left.delete(name);
  }
  return undefined;
}
