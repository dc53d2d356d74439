/**
 * Parses transcripts: titled cases of requests, each followed by its reply as redis-cli prints it. The tests of the
 * command families and the examples of the command reference use this format, which `docs/internals/testing.md`
 * describes.
 */

export interface TranscriptCase {
  readonly title: string;
  /** The words in brackets after the title. */
  readonly tags: readonly string[];
  readonly exchanges: readonly RequestReplyExchange[];
}

export interface RequestReplyExchange {
  /** The line of the request, counted from 1. */
  readonly lineNumber: number;
  /** The number before `>` or `<`. Default: 1. */
  readonly connection: number;
  /** Empty after `<`, which only receives. */
  readonly request: string;
  /** The words in brackets after the request, which name a change to the reply before it is compared. */
  readonly filter: string | undefined;
  readonly reply: string;
  /** The reply of Redis, if it is meant to differ. It follows a line `[Redis: reason]`. */
  readonly redisReply: string | undefined;
}

interface Section {
  readonly lineNumber: number;
  readonly lines: string[];
}

const TITLE = /^## (.*?)(?: \[([\w, ]+)\])?$/;
const REQUEST = /^(\d?)(?:> (.+?)(?: {2}\[([a-z ]+)\])?|<)$/;
const REDIS_DIFFERS = /\n\[Redis: .+\]\n/;

export function parseTranscript(text: string): TranscriptCase[] {
  return splitBefore(TITLE, { lineNumber: 1, lines: text.split('\n') }).map((section) => {
    const [, title = '', tags] = TITLE.exec(section.lines[0] ?? '') ?? [];
    return { title, tags: tags?.split(', ') ?? [], exchanges: splitBefore(REQUEST, section).map(parseExchange) };
  });
}

function parseExchange({ lineNumber, lines: [first = '', ...rest] }: Section): RequestReplyExchange {
  const [, connection, request = '', filter] = REQUEST.exec(first) ?? [];
  const replies = rest.filter((line) => !line.startsWith('// ')).join('\n');
  const [reply = '', redisReply] = replies.trimEnd().split(REDIS_DIFFERS);
  return { lineNumber, connection: Number(connection || 1), request, filter, reply, redisReply };
}

/** Starts a section at each line that matches `start`. Lines before the first match are dropped. */
function splitBefore(start: RegExp, { lineNumber, lines }: Section): Section[] {
  const sections: Section[] = [];
  for (const [index, line] of lines.entries()) {
    if (start.test(line)) sections.push({ lineNumber: lineNumber + index, lines: [] });
    sections.at(-1)?.lines.push(line);
  }
  return sections;
}
