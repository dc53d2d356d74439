/** `torc db`: lists the databases, and changes the layout of empty ones. */
import process from 'node:process';
import { Argument, Command } from 'commander';
import type { DatabaseStatus, Layout } from '@torc/server/status';
import { closedProblems } from '@torc/server/health/database-text';
import { askRing } from '../changes/ask-changes.ts';
import { checkUses, useNotes, verdictCell } from '../changes/database-uses.ts';
import { reportRefusal } from '../changes/run-change.ts';
import { databases } from '../flags/database-list.ts';
import { addNodeOptions, type NodeFlags } from '../flags/node-flags.ts';
import { reportErrors } from '../keys/with-store.ts';
import { printJson } from '../print-json.ts';
import { figure, renderTable, sizeCell } from '../table.ts';
import { teach } from '../teach.ts';

const LAYOUTS = { shard: 'sharded', unshard: 'unsharded' } as const satisfies Record<string, Layout>;

type Action = keyof typeof LAYOUTS | 'list' | 'clear-uses';
type DbFlags = NodeFlags & { readonly force: boolean };

export function dbCommand(): Command {
  const command = new Command('db')
    .summary('list the databases, or change the layout of empty ones')
    .description(
      'List the databases, or change the layout of empty ones. A sharded database spreads its keys over all nodes. An unsharded database has one leader and must fit on one disk, but transactions and scripts can use any of its keys.',
    )
    .addArgument(new Argument('[action]').choices(['list', ...Object.keys(LAYOUTS), 'clear-uses']).default('list'))
    .argument('[databases]', 'database numbers, such as 3, 1-15 or 1,4-6', databases)
    .option('--force', 'shard a database although it has run commands that would then fail', false)
    .option('--json', 'print the output as JSON', false);
  addNodeOptions(command);
  teach(command, {
    examples: [
      ['torc db', 'list the databases'],
      ['torc db shard 15', 'spread the future keys of database 15 over all nodes'],
      ['torc db unshard 15', 'keep them in one partition instead'],
      ['torc db clear-uses 15', 'forget the commands that argue against sharding it'],
    ],
    notes: [
      'A change needs every member to be up. The databases reject commands with UNAVAILABLE while it runs, usually for less than a second. After the first "unshard", the ring cannot return to a release without unsharded databases.',
    ],
  });
  return command.action((action: Action, list: string | undefined, flags: DbFlags) => {
    if (action === 'list' && list !== undefined) command.error('error: torc db list takes no databases');
    if (action === 'list') return reportErrors(() => show(flags, ['LIST']));
    if (list === undefined) return command.error(`error: missing databases: use torc db ${action} 1-15, for example`);
    if (action === 'clear-uses') return reportErrors(() => show(flags, ['CLEARUSES', list]));
    return reportErrors(async () => {
      const refusal = action === 'shard' ? await checkUses(flags, list) : undefined;
      return refusal === undefined
        ? show(flags, ['LAYOUT', list, LAYOUTS[action]])
        : reportRefusal(refusal, flags.json);
    });
  });
}

async function show(flags: NodeFlags, words: readonly string[]): Promise<number> {
  const all = await askRing<readonly DatabaseStatus[]>(flags, 'TORC.DB', ...words);
  if ('refused' in all) return reportRefusal(all, flags.json);
  if (flags.json) printJson({ databases: all });
  else process.stdout.write(listText(all));
  return 0;
}

function listText(all: readonly DatabaseStatus[]): string {
  const rows = all.map(({ db, name, layout, isClosed, keys, bytes, leader, use }) => ({
    DB: db,
    NAME: name,
    LAYOUT: isClosed ? `${layout}, closed` : layout,
    KEYS: keys ?? figure('?'),
    SIZE: sizeCell(bytes ?? undefined),
    LEADER: leader ?? '-',
    'IF SHARDED': verdictCell(use),
  }));
  const notes = [
    'KEYS and SIZE are estimates for one copy. SIZE omits recent writes that are not yet flushed to tables.',
    ...useNotes(all),
    ...closedProblems(all.filter(({ isClosed }) => isClosed).map(({ db }) => db)),
  ];
  return `${renderTable(rows)}\n${notes.join('\n')}\n`;
}
