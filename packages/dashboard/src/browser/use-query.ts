/** Hooks that send a query to the node whenever its request changes. */
import { useEffect, useRef, useState } from 'preact/hooks';
import { htmlElement, type View } from './elements.ts';
import { failureText, type NodeClient, type RequestAndReplyByQueryName } from './node-client.ts';

/** Typing faster than this sends only the last request. */
const DEBOUNCE_MS = 120;

/** Both fields are absent until the first answer. The previous answer stays until the next one arrives. */
export interface QueryResult<Reply> {
  readonly reply?: Reply;
  readonly error?: string;
}

/** A null request sends nothing. A change of `round` sends the same request again. */
export function useQuery<Name extends keyof RequestAndReplyByQueryName>(
  client: NodeClient,
  name: Name,
  request: RequestAndReplyByQueryName[Name][0] | null,
  round: number,
): QueryResult<RequestAndReplyByQueryName[Name][1]> {
  const [answer, setAnswer] = useState<QueryResult<RequestAndReplyByQueryName[Name][1]>>({});
  const text = JSON.stringify(request);
  const wanted = useRef(text);
  wanted.current = text;
  useEffect(() => {
    if (request === null) return setAnswer({});
    // The answer of an earlier round still counts, or a query that takes longer than a round would never be shown.
    const show = (next: QueryResult<RequestAndReplyByQueryName[Name][1]>): void => {
      if (wanted.current === text) setAnswer(next);
    };
    const timer = setTimeout(() => {
      client.query(name, request).then(
        (reply) => show({ reply }),
        (error: unknown) => show({ error: failureText(error) }),
      );
    }, DEBOUNCE_MS);
    return () => clearTimeout(timer);
  }, [client, text, round]);
  return answer;
}

export interface Paging {
  readonly cursor: string | null;
  /** Returns the buttons that turn the page. `next` is the cursor in the current page's reply. */
  buttons(next: string | null): View;
}

/** Remembers the cursors of the pages so far. It starts again when `subject` changes. */
export function usePaging(subject: string): Paging {
  const [state, setState] = useState({ subject, cursors: [] as readonly string[] });
  const cursors = state.subject === subject ? state.cursors : [];
  // The buttons stay focusable at either end, so that keyboard users keep their place.
  const button = (text: string, to: readonly string[] | undefined): View =>
    htmlElement(
      'button',
      { type: 'button', 'aria-disabled': to === undefined, onClick: () => to && setState({ subject, cursors: to }) },
      text,
    );
  return {
    cursor: cursors.at(-1) ?? null,
    buttons(next) {
      if (next === null && cursors.length === 0) return null;
      const previous = cursors.length === 0 ? undefined : cursors.slice(0, -1);
      const following = next === null || next === cursors.at(-1) ? undefined : [...cursors, next];
      return htmlElement(
        'div',
        'paging',
        button('Previous', previous),
        htmlElement('span', 'muted', `Page ${cursors.length + 1}`),
        button('Next', following),
      );
    },
  };
}
