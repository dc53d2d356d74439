/** Shows one key's value: a string as text, and a collection as a table with pages. */
import { sizeText } from '@torc/base/quantity-text';
import { useEffect, useRef } from 'preact/hooks';
import type { DatabaseAndKey, KeyContentsPage } from '../model.ts';
import {
  htmlElement,
  emptyStateNote,
  errorNote,
  scrollableRegion,
  table,
  bidiIsolatedText,
  type View,
} from './elements.ts';
import { expiryText, UNKNOWN_VALUE_TEXT } from './formatting.ts';
import type { NodeClient } from './node-client.ts';
import { usePaging, useQuery } from './use-query.ts';

export interface ValueViewProps {
  readonly client: NodeClient;
  readonly name: DatabaseAndKey;
  /** A change reads the value again. */
  readonly round: number;
  readonly onLocate: ((name: DatabaseAndKey) => void) | undefined;
}

export function ValueView({ client, name, round, onLocate }: ValueViewProps): View {
  const paging = usePaging(name.key);
  const { reply, error } = useQuery(client, 'value', { ...name, cursor: paging.cursor }, round);
  const box = useRef<HTMLDivElement>(null);
  // On a phone the value is below the list, and may be off the screen.
  useEffect(() => {
    box.current?.scrollIntoView({ block: 'nearest' });
  }, [reply === undefined]);
  return htmlElement(
    'div',
    { class: 'value', ref: box },
    htmlElement(
      'div',
      'value-head',
      htmlElement('h3', 'grow', bidiIsolatedText(name.key)),
      onLocate && htmlElement('button', { type: 'button', onClick: () => onLocate(name) }, 'Show replicas'),
    ),
    error !== undefined && errorNote(error),
    reply &&
      (reply.type === 'none'
        ? emptyStateNote('The key no longer exists.')
        : [facts(reply), scrollableRegion('Value', content(reply))]),
    paging.buttons(reply?.cursor ?? null),
  );
}

function facts({ type, length, ttlMs, sizeBytes }: KeyContentsPage): View {
  const entries = [
    ['Type', type],
    [type === 'string' ? 'Bytes' : 'Elements', length.toLocaleString('en')],
    ['Stored size', sizeBytes === null ? UNKNOWN_VALUE_TEXT : sizeText(sizeBytes)],
    ['Expires', expiryText(ttlMs)],
  ];
  return htmlElement(
    'dl',
    '',
    ...entries.map(([term, text]) =>
      htmlElement('div', '', htmlElement('dt', 'muted', term), htmlElement('dd', '', text)),
    ),
  );
}

function content({ columns, rows }: KeyContentsPage): View {
  if (columns.length === 0) return htmlElement('pre', '', bidiIsolatedText(rows[0]?.[0] ?? ''));
  return table(
    columns.map((title, at) => ({ title, cell: (row: readonly string[]) => bidiIsolatedText(row[at] ?? '') })),
    rows,
  );
}
