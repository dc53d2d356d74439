/**
 * Hooks that send a query to the node whenever its request changes.
 *
 * 1. An answer is shown only for the request that it answers, and together with its age.
 * 2. A hook has at most one query in flight, so answers cannot overtake each other or use up the browser's connections.
 */
import { durationText } from '@torc/base/quantity-text';
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { button, errorNote, htmlElement, type View } from './elements.ts';
import { failureText, type NodeClient, type RequestAndReplyByQueryName } from './node-client.ts';

/** Typing faster than this sends only the last request. */
const DEBOUNCE_MS = 120;

const TICK_MS = 1000;

export interface QueryResult<Reply = unknown> {
  /** Both are absent until the request has an answer. The answer stays while the same request is sent again. */
  readonly reply?: Reply | undefined;
  readonly error?: string | undefined;
  readonly isLoading: boolean;
  /** The time since the answer arrived. */
  readonly ageMs: number;
}

interface Answer<Reply> extends Pick<QueryResult<Reply>, 'reply' | 'error'> {
  readonly subject: symbol;
  readonly round: number;
  readonly timeMs: number;
}

/** A null request sends nothing. A change of `round` sends the same request again, once it has been answered. */
export function useQuery<Name extends keyof RequestAndReplyByQueryName>(
  client: NodeClient,
  name: Name,
  request: RequestAndReplyByQueryName[Name][0] | null,
  round: number,
): QueryResult<RequestAndReplyByQueryName[Name][1]> {
  const subject = useSubject(JSON.stringify(request));
  const [latest, setLatest] = useState<Answer<RequestAndReplyByQueryName[Name][1]>>();
  const answer = latest?.subject === subject ? latest : undefined;
  const isLoading = request !== null && answer?.round !== round;
  const wantedRound = useRef(round);
  wantedRound.current = round;
  useEffect(() => {
    if (request === null || !isLoading) return undefined;
    const cancel = new AbortController();
    const send = async (): Promise<void> => {
      const asked = { subject, round: wantedRound.current };
      const outcome = await client.query(name, request, cancel.signal).then(
        (reply) => ({ reply }),
        (error: unknown) => ({ error: failureText(error) }),
      );
      if (!cancel.signal.aborted) setLatest({ ...asked, ...outcome, timeMs: Date.now() });
    };
    const timer = setTimeout(() => void send(), DEBOUNCE_MS);
    return () => {
      clearTimeout(timer);
      cancel.abort();
    };
  }, [client, subject, isLoading, answer]);
  const [, setTick] = useState(0);
  useEffect(() => {
    const timer = answer && setInterval(() => setTick(Date.now()), TICK_MS);
    return () => clearInterval(timer);
  }, [answer]);
  const ageMs = answer === undefined ? 0 : Math.max(0, Date.now() - answer.timeMs);
  return { reply: answer?.reply, error: answer?.error, isLoading, ageMs };
}

/** Shows a query's error, or the age of its reply and whether a newer one is on its way. */
export function queryStatus({ reply, error, isLoading, ageMs }: QueryResult): View {
  const age = ageMs < TICK_MS ? 'Read just now.' : `Read ${durationText(Math.floor(ageMs / 1000))} ago.`;
  return [
    error !== undefined && errorNote(error),
    htmlElement('p', 'footnote muted', reply !== undefined && `${age} `, isLoading && 'Loading…'),
  ];
}

export interface Paging {
  readonly cursor: string | null;
  /** Whether the user has turned a page. The content should then keep its height, so that the buttons stay in place. */
  readonly isUsed: boolean;
  /** Returns the buttons that turn the page. `next` is the cursor in the current page's reply. */
  buttons(next: string | null): View;
}

/** Remembers the cursors of the pages so far. It starts again whenever `text` changes. */
export function usePaging(text: string): Paging {
  const subject = useSubject(text);
  const [state, setState] = useState<{ readonly subject: symbol; readonly cursors: readonly string[] }>();
  const isUsed = state?.subject === subject;
  const cursors = isUsed ? state.cursors : [];
  // The buttons stay focusable at either end, so that keyboard users keep their place.
  const pageButton = (label: string, to: readonly string[] | undefined): View =>
    button(label, () => to && setState({ subject, cursors: to }), { 'aria-disabled': to === undefined });
  return {
    cursor: cursors.at(-1) ?? null,
    isUsed,
    buttons(next) {
      if (next === null && !isUsed) return null;
      const previous = cursors.length === 0 ? undefined : cursors.slice(0, -1);
      const following = next === null || next === cursors.at(-1) ? undefined : [...cursors, next];
      return htmlElement(
        'div',
        'paging',
        pageButton('Previous', previous),
        htmlElement('span', 'muted', `Page ${cursors.length + 1}`),
        pageButton('Next', following),
      );
    },
  };
}

/** Returns a new identity whenever the text changes, so that a return to an earlier text revives none of its state. */
function useSubject(text: string): symbol {
  return useMemo(() => Symbol(text), [text]);
}
