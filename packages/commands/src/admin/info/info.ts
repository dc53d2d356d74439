/** INFO [section …]: server information and statistics, with Redis's field names. */
import { countKeysByDatabase } from '../../keys/whole-database.ts';
import { runTimeSlicedSteps, type TimeSlicedSteps } from '../../slicing/sliced.ts';
import type { AdminCall, AdminCommandRow } from '../admin-server.ts';
import { type InfoSection, infoSections } from './info-sections.ts';

export const info: AdminCommandRow = {
  name: 'info',
  flags: ['loading', 'stale'],
  categories: ['dangerous'],
  tips: ['nondeterministic_output', 'request_policy:all_shards', 'response_policy:special'],
  since: '1.0.0',
  summary: 'Returns information and statistics, by section.',
  syntax: '[section ...]',
  // In a transaction or a script, the expiries are those of the last census.
  begin: (call) => (isAsked(namesOf(call), { title: 'Keyspace' }) ? call.node.expiryCensus.refresh() : undefined),
  mayQueue: () => true,
  run: (call) => runTimeSlicedSteps(call, replyWithSections(call)),
};

function* replyWithSections(call: AdminCall): TimeSlicedSteps {
  const asked = namesOf(call);
  const sections = infoSections(call, yield* countKeysByDatabase(call)).filter((one) => isAsked(asked, one));
  const texts = sections.map(({ title, fields }) => {
    const lines = Object.entries(fields).flatMap(([name, values]) =>
      [values].flat().map((one) => `${name}:${one}\r\n`),
    );
    return `# ${title}\r\n${lines.join('')}`;
  });
  call.reply.verbatim(texts.join('\r\n'));
}

function namesOf(call: AdminCall): string[] {
  return Array.from({ length: call.args.count - 1 }, (_, at) => call.text(at + 1).toLowerCase());
}

function isAsked(asked: readonly string[], { title, isExtra }: Omit<InfoSection, 'fields'>): boolean {
  if (asked.includes('all') || asked.includes('everything')) return true;
  if (isExtra !== true && (asked.length === 0 || asked.includes('default'))) return true;
  return asked.includes(title.toLowerCase());
}
