/** FT.CREATE, FT.DROPINDEX, FT.INFO and FT._LIST. */
import { latin1Bytes } from '@torc/base/bytes';
import type { IndexDefinition } from '@torc/node/search/definitions-document';
import { Arguments } from '@torc/search/arguments';
import { INDEX_EXISTS, UNKNOWN_INDEX } from '@torc/search/errors';
import { parseSchema, type Schema } from '@torc/search/index/schema';
import { writeInfoReply } from '@torc/search/requests/info';
import { KEY_READ_PERMISSION, KEY_WRITE_PERMISSION } from '../acl/user.ts';
import type { Call } from '../call.ts';
import type { Command } from '../command.ts';
import { abortCommand } from '../errors.ts';
import { awaitRingFormats } from '../json/ring-formats.ts';
import type { ReplyRenderer } from '../render.ts';
import { runOnKeys } from '../routing/key-commands.ts';
import type { CommandTableRow } from '../table/row.ts';
import { forEachCoveredPage } from './covered-keys.ts';
import { DocumentReader } from './document-reader.ts';
import {
  abortOnQuorumFailure,
  defineSearchCommand,
  openIndex,
  refreshIndexes,
  renderingErrors,
  requireAccess,
} from './index-access.ts';
import { IndexTasks } from './index-tasks.ts';
import { SearchRun } from './search-run.ts';

const DELETES_AT_ONCE = 256;

const renderOk: ReplyRenderer = (reply) => reply.ok();

type NewIndex = Pick<IndexDefinition, 'db' | 'name' | 'args'>;

const ftCreate = defineSearchCommand(
  {
    name: 'ft.create',
    writes: true,
    summary: 'Defines an index over the hashes or JSON documents whose keys have certain prefixes.',
    syntax:
      'index [ON <HASH | JSON | JSONSTRING>] [PREFIX {count:integer prefix ...}] [STOPWORDS {count:integer [word] ...}] [SCORE score:double] [LANGUAGE language] SCHEMA definition ...',
  },
  async (search) => {
    const { call, name, args } = search;
    requireAccess(search, parseSchema(args), KEY_READ_PERMISSION);
    return create(call, { db: call.db, name, args }, false);
  },
);

/** Creates an index of a backup, in place of any that has its name. */
export function restoreIndex(call: Call, index: NewIndex): Promise<ReplyRenderer> {
  return renderingErrors(call, index.db, () => {
    parseSchema(index.args);
    return create(call, index, true);
  });
}

async function create(call: Call, index: NewIndex, mayReplace: boolean): Promise<ReplyRenderer> {
  const obstacle = await awaitRingFormats(call, 'search');
  if (obstacle !== undefined) abortCommand(obstacle);
  if (!call.node.search.areAllowed)
    abortCommand('ERR a ring with more than 1024 partitions cannot have search indexes');
  const id = 1 + Math.floor(call.server.random() * (Number.MAX_SAFE_INTEGER - 1));
  const failure = await call.node.indexes.create({ ...index, id }, mayReplace);
  if (failure === 'exists') abortCommand(INDEX_EXISTS);
  abortOnQuorumFailure(failure);
  return renderOk;
}

const ftDropindex = defineSearchCommand(
  {
    name: 'ft.dropindex',
    writes: true,
    categories: ['search', 'dangerous'],
    summary: 'Drops an index. With `DD`, it first deletes the documents in it.',
    complexity: 'O(1), or with DD O(N) with N documents under the prefixes',
    syntax: 'index [DD]',
  },
  async (search) => {
    const { call } = search;
    // Some releases of redis-py send an empty argument in place of the option.
    const options = new Arguments(search.args.filter((arg) => arg !== ''));
    const deletes = options.accept('DD');
    if (!options.isDone) options.refuseNext('FT.DROPINDEX');
    await refreshIndexes(call);
    const { definition, schema } = await openIndex(search, UNKNOWN_INDEX);
    if (deletes) {
      requireAccess(search, schema, KEY_READ_PERMISSION | KEY_WRITE_PERMISSION);
      // The definition goes last, so that the command can be repeated after a failure.
      const run = new SearchRun(call);
      await run.within(() => deleteDocuments(run, schema), { writes: true });
    }
    abortOnQuorumFailure(await call.node.indexes.drop(({ id }) => id === definition.id));
    return renderOk;
  },
);

/** As in Redis, a document that the index omits is kept. */
function deleteDocuments(run: SearchRun, schema: Schema): Promise<void> {
  const { call } = run;
  const reader = new DocumentReader(run, schema);
  const unlink = call.server.table.findByText('unlink') as Command;
  const remove = async (key: Uint8Array): Promise<void> => {
    do run.check();
    while ((await runOnKeys(call, unlink, [unlink.name, key], [key])) === undefined);
  };
  return forEachCoveredPage(run, schema, async (page) => {
    const keys: Uint8Array[] = [];
    await reader.read(page, ({ name, row }) => {
      if (!row.hasFailed) keys.push(latin1Bytes(name));
    });
    while (keys.length > 0) {
      const removals = keys.splice(-DELETES_AT_ONCE).map(remove);
      // No delete may follow the reply that reports another's failure.
      await Promise.allSettled(removals);
      await Promise.all(removals);
    }
  });
}

const ftInfo = defineSearchCommand(
  {
    name: 'ft.info',
    summary: 'Describes an index and the progress of its build, and counts its documents.',
    complexity: 'O(N) with N documents in the index',
    syntax: 'index',
  },
  async (search) => {
    const index = await openIndex(search, UNKNOWN_INDEX);
    const run = new SearchRun(search.call);
    const counts = await run.within(() => new IndexTasks(run, index, 'search', []).count());
    return (reply) => writeInfoReply(reply, search.name, index.schema, counts, counts.builtShare);
  },
);

const ftList = defineSearchCommand(
  { name: 'ft._list', summary: "Returns the names of the database's indexes.", complexity: 'O(N) with N indexes' },
  async ({ call }) => {
    await refreshIndexes(call);
    const names = new Set(call.node.indexes.of(call.db).map(({ name }) => latin1Bytes(name)));
    return (reply) => reply.value(names);
  },
);

export const INDEX_COMMANDS: readonly CommandTableRow[] = [ftCreate, ftDropindex, ftInfo, ftList];
