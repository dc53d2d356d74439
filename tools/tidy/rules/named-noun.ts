/**
 * No sentence of a document begins with "who", "whoever" or "what" as a noun: the reader would have to work out which
 * thing is meant. Questions and headings may.
 */
import { proseOf } from '../../source/prose.ts';
import type { Rule } from '../rule.ts';
import { isDocument } from '../scope.ts';

/** The capital marks the beginning of a sentence; the match ends where the sentence, its cell or its paragraph does. */
const SENTENCE = /(?<!["“])\b(Who|Whoever|What)\s.*?([.?!](?!\w)|\||\n\n|$)/gs;

export const namedNoun: Rule = {
  name: 'named-noun',
  advice: false,
  check: (files) =>
    files.filter(isDocument).flatMap(({ path, text }) => {
      const prose = proseOf(text)
        .map(({ row }) => row.replaceAll(/^#.*|`[^`]*`/g, 'x'))
        .join('\n');
      return [...prose.matchAll(SENTENCE)]
        .filter((match) => match[2] !== '?')
        .map((match) => ({
          path,
          line: prose.slice(0, match.index).split('\n').length,
          message: `a sentence begins with "${match[1]}": name the noun`,
        }));
    }),
};
