/** The error replies that clients got in the last hour, by code. */
import type { DashboardSnapshot, ErrorSummary } from '../model.ts';
import { card, type Column, emptyStateNote, htmlElement, scrollableRegion, table, type View } from './elements.ts';
import { timeOfDayText, UNKNOWN_VALUE_TEXT } from './formatting.ts';

/** Short forms of the entries in `docs/reference/errors.md`. */
const MEANINGS: Readonly<Record<string, string>> = {
  BUSY: 'A long script has locked the key.',
  CROSSSLOT: 'The ring refuses this command across slots or databases. Give its keys one hash tag and one database.',
  DAMAGED: 'A block on the disk has a wrong checksum.',
  DISKFULL: 'The disk is full.',
  ERR: 'The command is invalid, unsupported or over a limit.',
  EXECABORT: 'A transaction did not run, because one of its commands was rejected.',
  IOERR: 'A disk read failed.',
  MOVED: 'A cluster client was sent to another node.',
  DENIED: 'Protected mode refused a client on another machine, because its user has no password.',
  NOAUTH: 'The connection has not authenticated.',
  NOPERM: 'The user may not use the command or the key. ACL LOG has the details.',
  NOSCRIPT: 'The node did not know a script yet. Clients then send it.',
  OOM: 'A budget or a memory limit is reached.',
  OVERLOADED: 'The command waited longer than --latency-budget.',
  TIMEOUT: 'A read did not finish, or a write did not start, in time.',
  UNAVAILABLE: 'The key has no leader, or too few reachable replicas.',
  UNKNOWN: 'The write may or may not take effect.',
  WRONGPASS: 'The password is wrong, or the user is unknown or disabled.',
  WRONGTYPE: 'The command does not apply to the type of the key.',
};

const OTHER = 'Errors with other codes.';

export function errorCard({ errors, partitions, unknownCommands }: DashboardSnapshot): View {
  const columns: Column<ErrorSummary>[] = [
    { title: 'Code', cell: ({ code }) => (code === null ? 'other' : htmlElement('code', '', code)) },
    { title: 'Replies', class: 'number', cell: ({ count }) => count.toLocaleString('en') },
    { title: 'Last command', cell: ({ command }) => htmlElement('code', '', command ?? UNKNOWN_VALUE_TEXT) },
    {
      title: 'Last seen',
      class: 'wide',
      cell: ({ lastMs, node }) => timeOfDayText(lastMs) + (partitions > 0 ? ` on ${node}` : ''),
    },
    { title: 'Meaning', class: 'wide prose', cell: ({ code }) => (code === null ? OTHER : MEANINGS[code]) },
  ];
  const unknown = unknownCommands?.join(', ') ?? '';
  return card(
    'errors',
    'Errors',
    'Last hour, most recent first',
    errors.length === 0
      ? emptyStateNote('No client got an error reply.')
      : scrollableRegion('List of errors', table(columns, errors)),
    unknown !== '' && htmlElement('p', 'footnote', 'Unknown commands: ', htmlElement('code', '', unknown)),
  );
}
