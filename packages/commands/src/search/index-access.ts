/** What all search commands share: their traits, their errors, and finding an index that the user may read. */
import { JsonError } from '@torc/json/limits';
import type { IndexDefinition } from '@torc/node/search/definitions-document';
import type { QuorumFailure } from '@torc/node/search/index-catalog';
import { SearchError } from '@torc/search/errors';
import { parseSchema, type Schema } from '@torc/search/index/schema';
import { prefixPermissionErrorOf } from '../acl/access-check.ts';
import { KEY_READ_PERMISSION } from '../acl/user.ts';
import { argText, argTexts } from '../args.ts';
import type { Call } from '../call.ts';
import { abortCommand, CommandAborted } from '../errors.ts';
import { defineAsyncCommandHandlers } from '../keys/walk.ts';
import { renderError, type ReplyRenderer } from '../render.ts';
import type { CommandTableRow } from '../table/row.ts';

const QUORUM_ERRORS: Readonly<Record<QuorumFailure, string>> = {
  'no-majority': 'UNAVAILABLE the definitions of the indexes cannot be read from a majority of the nodes',
  unconfirmed:
    'UNKNOWN this node has changed its indexes, but a majority of the nodes has not confirmed the change: it may be lost',
};

/** A call of a search command, with copies of its arguments as byte strings. */
export interface SearchCall {
  readonly call: Call;
  readonly command: string;
  /** Argument 1, the name of the index. */
  readonly name: string;
  readonly args: readonly string[];
}

export interface OpenIndex {
  readonly definition: IndexDefinition;
  readonly schema: Schema;
  /** The reply if the index turns out to have been dropped. */
  readonly missingError: string;
}

type Declaration = Pick<CommandTableRow, 'name' | 'summary' | 'syntax' | 'complexity' | 'writes' | 'categories'>;

export function defineSearchCommand(
  row: Declaration,
  work: (search: SearchCall) => Promise<ReplyRenderer>,
): CommandTableRow {
  return {
    ...row,
    since: '8.0.0',
    flags: row.writes === true ? ['noscript', 'no_multi'] : ['readonly', 'noscript', 'no_multi'],
    databases: (_args, db) => [db],
    timesAsyncWork: true,
    ...defineAsyncCommandHandlers((call) => {
      const { args } = call;
      const [name = '', ...rest] = argTexts(args, 1);
      const search = { call, command: argText(args, 0).toLowerCase(), name, args: rest };
      return renderingErrors(call, call.db, () => work(search));
    }),
  };
}

/** Runs search work in a database, and turns its expected errors into replies. */
export async function renderingErrors(
  call: Call,
  db: number,
  work: () => Promise<ReplyRenderer>,
): Promise<ReplyRenderer> {
  if (call.node.keepsSiblings(db))
    return renderError('ERR a database that keeps siblings (concurrent values) cannot have search indexes');
  // The work may execute other commands, which must not begin within this one's attempt.
  await Promise.resolve();
  try {
    return await work();
  } catch (error) {
    if (error instanceof JsonError) return renderError(`ERR ${error.message}`);
    if (!(error instanceof SearchError || error instanceof CommandAborted)) throw error;
    return renderError(error.message);
  }
}

/** Aborts with `missingError` if the index does not exist, or unless the user may read all its keys. */
export async function openIndex(search: SearchCall, missingError: string): Promise<OpenIndex> {
  const { call, name } = search;
  const { indexes } = call.node;
  if (indexes.find(call.db, name) === undefined) await refreshIndexes(call);
  const definition = indexes.find(call.db, name) ?? abortCommand(missingError);
  const schema = parseSchema(definition.args);
  requireAccess(search, schema, KEY_READ_PERMISSION);
  return { definition, schema, missingError };
}

export async function refreshIndexes({ node }: Call): Promise<void> {
  if (!(await node.indexes.refresh())) abortOnQuorumFailure('no-majority');
}

export function requireAccess({ call, command, name }: SearchCall, { prefixes }: Schema, access: number): void {
  const error = prefixPermissionErrorOf(call, [command, name], prefixes, access);
  if (error !== undefined) abortCommand(error);
}

export function abortOnQuorumFailure(failure: QuorumFailure | undefined): void {
  if (failure !== undefined) abortCommand(QUORUM_ERRORS[failure]);
}
