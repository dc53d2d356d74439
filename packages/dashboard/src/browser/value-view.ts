/** Shows one key's value: a string as text, and a collection as a table with pages. JSON is indented. */
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import type { DatabaseAndKey, KeyContentsPage } from '../model.ts';
import {
  button,
  type Figure,
  figureList,
  htmlElement,
  emptyStateNote,
  scrollableRegion,
  table,
  bidiIsolatedText,
  type View,
} from './elements.ts';
import { expiryText, optionalSizeText } from './formatting.ts';
import { indentedJson } from './json-text.ts';
import type { NodeClient } from './node-client.ts';
import { queryStatus, usePaging, useQuery } from './use-query.ts';

type Rows = KeyContentsPage['rows'];

export interface ValueViewProps {
  readonly client: NodeClient;
  readonly name: DatabaseAndKey;
  /** A change reads the value again. */
  readonly round: number;
  readonly onLocate: ((name: DatabaseAndKey) => void) | undefined;
}

export function ValueView({ client, name, round, onLocate }: ValueViewProps): View {
  // The pages start again if the key is replaced by one of another type.
  const [pagedType, setPagedType] = useState('');
  const paging = usePaging(pagedType);
  const [expiries, setExpiries] = useState(0);
  const result = useQuery(client, 'value', { ...name, cursor: paging.cursor }, round + expiries);
  const { reply, ageMs } = result;
  if (reply?.type && reply.type !== pagedType) setPagedType(reply.type);
  // Only the node knows whether the key has gone, or has got a later expiry.
  const ttlMs = reply?.ttlMs ?? -1;
  const hasExpired = ttlMs >= 0 && ageMs > ttlMs;
  useEffect(() => (hasExpired ? setExpiries(expiries + 1) : undefined), [hasExpired]);
  const [isRaw, setRaw] = useState(false);
  const indented = useMemo(() => indentedRows(reply?.rows ?? []), [reply]);
  const box = useRef<HTMLDivElement>(null);
  // On a phone the value is below the list, and may be off the screen.
  useEffect(() => {
    box.current?.scrollIntoView({ block: 'nearest' });
  }, [pagedType]);
  return htmlElement(
    'div',
    { class: 'value', ref: box },
    htmlElement(
      'div',
      'value-head',
      htmlElement('h3', 'grow', bidiIsolatedText(name.key)),
      indented && button(isRaw ? 'Format JSON' : 'Show as stored', () => setRaw(!isRaw)),
      onLocate && button('Show replicas', () => onLocate(name)),
    ),
    htmlElement(
      'div',
      paging.isUsed ? 'paged' : '',
      reply && facts(name.db, reply, ageMs),
      reply && content(reply, isRaw ? reply.rows : (indented ?? reply.rows)),
      queryStatus(result),
    ),
    paging.buttons(reply?.cursor ?? null),
  );
}

function facts(db: number, { type, length, ttlMs, sizeBytes }: KeyContentsPage, ageMs: number): View {
  const ofValue: Figure[] = [
    ['Type', type],
    [isText(type) ? 'Bytes' : 'Elements', length.toLocaleString('en')],
    ['Stored size', optionalSizeText(sizeBytes)],
    ['Expires', expiryText(ttlMs, ageMs)],
  ];
  return figureList([['Database', String(db)], ...(type === 'none' ? [] : ofValue)], '');
}

/** Returns `undefined` if no cell has JSON that needs indenting. */
function indentedRows(rows: Rows): Rows | undefined {
  const indented = rows.map((row) => row.map((cell) => indentedJson(cell) ?? cell));
  return indented.join() === rows.join() ? undefined : indented;
}

function content({ type, columns, length, cursor }: KeyContentsPage, rows: Rows): View {
  if (type === 'none') return emptyStateNote('The key no longer exists.');
  if (isText(type)) return scrollableRegion('Value', htmlElement('pre', '', bidiIsolatedText(rows[0]?.[0] ?? '')));
  if (rows.length === 0 && cursor === null && length > 0) return emptyStateNote('There are no more elements.');
  const cells = columns.map((title, at) => ({ title, cell: (row: Rows[number]) => bidiIsolatedText(row[at] ?? '') }));
  return scrollableRegion('Value', table(cells, rows));
}

function isText(type: KeyContentsPage['type']): boolean {
  return type === 'string' || type === 'ReJSON-RL';
}
