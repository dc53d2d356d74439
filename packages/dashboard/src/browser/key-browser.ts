/** Lists the keys that match a prefix or a pattern, and shows the value of the chosen one. */
import { h } from 'preact';
import { useState } from 'preact/hooks';
import { KEY_TYPES, type KeyMetadata, type DatabaseAndKey, type KeyListPage, type KeyListQuery } from '../model.ts';
import {
  button,
  card,
  checkbox,
  type Column,
  htmlElement,
  emptyStateNote,
  scrollableRegion,
  select,
  table,
  textField,
  bidiIsolatedText,
  type View,
} from './elements.ts';
import { expiryText, optionalSizeText, UNKNOWN_VALUE_TEXT } from './formatting.ts';
import type { NodeClient } from './node-client.ts';
import { queryStatus, usePaging, useQuery } from './use-query.ts';
import { ValueView } from './value-view.ts';

export interface KeyBrowserProps {
  readonly client: NodeClient;
  /** Not empty. */
  readonly databases: readonly number[];
  /** A change reads the list and the value again. */
  readonly round: number;
  /** Shows a key's replicas. Undefined if the user cannot see them. */
  readonly onLocate: ((name: DatabaseAndKey) => void) | undefined;
}

type Filter = Omit<KeyListQuery, 'cursor'>;

export function KeyBrowser({ client, databases, round, onLocate }: KeyBrowserProps): View {
  const [wanted, setFilter] = useState<Filter>({ db: 0, pattern: '', isPrefix: true, type: null });
  const db = databases.includes(wanted.db) ? wanted.db : (databases[0] ?? 0);
  const filter = { ...wanted, db };
  const [refreshes, setRefreshes] = useState(0);
  const [choice, setChoice] = useState<DatabaseAndKey & { readonly clicks: number }>();
  const chosen = choice?.db === db ? choice : undefined;
  const paging = usePaging(JSON.stringify(filter));
  const result = useQuery(client, 'keys', { ...filter, cursor: paging.cursor }, round + refreshes);
  const { reply } = result;
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    setRefreshes(refreshes + 1);
  };
  const form = htmlElement('form', { class: 'fields', onSubmit }, ...filterFields(filter, databases, setFilter));
  const choose = (key: string): void => setChoice({ db, key, clicks: (choice?.clicks ?? 0) + 1 });
  const list =
    reply?.keys.length === 0
      ? emptyStateNote(noMatchText(filter, paging.cursor === null, reply.cursor === null))
      : reply && keyList(reply, result.ageMs, chosen?.key, choose);
  const value = chosen
    ? h(ValueView, {
        key: chosen.key,
        client,
        name: { db, key: chosen.key },
        round: round + refreshes + chosen.clicks,
        onLocate,
      })
    : htmlElement('div', 'value unchosen', emptyStateNote('Choose a key to see its value.'));
  const content = htmlElement('div', paging.isUsed ? 'paged' : '', list, queryStatus(result));
  return card(
    'keys',
    'Keys',
    'Read-only',
    form,
    htmlElement('div', 'browser', htmlElement('div', '', content, paging.buttons(reply?.cursor ?? null)), value),
  );
}

function filterFields(filter: Filter, databases: readonly number[], setFilter: (filter: Filter) => void): View[] {
  return [
    textField('Prefix or pattern', {
      type: 'search',
      placeholder: filter.isPrefix ? 'user:' : 'user:*:name',
      onInput: ({ currentTarget }) => setFilter({ ...filter, pattern: currentTarget.value }),
    }),
    checkbox('Wildcards', !filter.isPrefix, (isOn) => setFilter({ ...filter, isPrefix: !isOn })),
    select('Type', [null, ...KEY_TYPES], filter.type, (type) => setFilter({ ...filter, type })),
    select('Database', databases, filter.db, (db) => setFilter({ ...filter, db })),
    htmlElement('button', { type: 'submit' }, 'Refresh'),
  ];
}

function noMatchText({ pattern, isPrefix }: Filter, isFirstPage: boolean, isLastPage: boolean): string {
  const hint = isPrefix && /[*?[]/.test(pattern) ? ' To use *, ? or [ ] as a pattern, choose “Wildcards”.' : '';
  if (!isLastPage) return `No match in this part of the database. Next searches on.${hint}`;
  return (isFirstPage ? 'No keys were found.' : 'There are no more keys.') + hint;
}

function keyList(
  { keys }: KeyListPage,
  ageMs: number,
  chosen: string | undefined,
  choose: (key: string) => void,
): View {
  const columns: Column<KeyMetadata>[] = [
    {
      title: 'Key',
      class: 'key-name',
      cell: ({ key }) =>
        button(bidiIsolatedText(key), () => choose(key), { class: 'link', title: key, 'aria-current': key === chosen }),
    },
    { title: 'Type', cell: ({ type }) => type ?? UNKNOWN_VALUE_TEXT },
    { title: 'Expires', class: 'number', cell: ({ ttlMs }) => expiryText(ttlMs, ageMs) },
    { title: 'Size', class: 'number', cell: ({ sizeBytes }) => optionalSizeText(sizeBytes) },
  ];
  return scrollableRegion('List of keys', table(columns, keys));
}
