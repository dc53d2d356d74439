/** Removes the options of a logged or replicated XADD or XTRIM that Torc would reject. */
import { upperCaseArgument } from './reply-fields.ts';
import type { CommandArgument } from './target/command-buffer.ts';

type Words = readonly CommandArgument[];

/** The number of arguments of each option, not counting the `=` or `~` that may follow MAXLEN and MINID. */
const ARGUMENT_COUNTS: ReadonlyMap<string, number> = new Map(
  Object.entries({
    NOMKSTREAM: 0,
    KEEPREF: 0,
    DELREF: 0,
    ACKED: 0,
    MAXLEN: 1,
    MINID: 1,
    LIMIT: 1,
    IDMPAUTO: 1,
    IDMP: 2,
  }),
);

/**
 * Redis logs `MAXLEN ~ n LIMIT m` as `MAXLEN = length LIMIT m`, and ignores the LIMIT when it loads that. From a
 * client, both Redis and Torc reject LIMIT with `=`.
 */
export function withoutTrimLimit(words: Words): Words {
  return withoutOptions(words, ['LIMIT']);
}

/** Removes IDMP and IDMPAUTO. Returns `words` itself if it has neither. */
export function withoutIdempotence(words: Words): Words {
  return withoutOptions(words, ['IDMP', 'IDMPAUTO']);
}

function withoutOptions(words: Words, names: readonly string[]): Words {
  for (let [rest, at] = [words, 2]; ;) {
    const option = upperCaseArgument(rest[at]);
    const count = ARGUMENT_COUNTS.get(option);
    if (count === undefined) return rest;
    const hasOperator = /^(MAXLEN|MINID) [=~]$/.test(`${option} ${upperCaseArgument(rest[at + 1])}`);
    if (names.includes(option)) rest = rest.toSpliced(at, 1 + count);
    else at += 1 + count + Number(hasOperator);
  }
}
