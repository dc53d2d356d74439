/** Backs up and restores users and function libraries, with the commands that any client would use. */
import { latin1Bytes, latin1Text } from '@torc/base/bytes';
import type { FunctionLibrary, Manifest } from './manifest.ts';
import type { NodeConnections } from './node-connections.ts';

/** The rules of the user `default` on a node whose users have never been configured. */
const UNCONFIGURED = /^user default on nopass (sanitize-payload )?~\* &\* \+@all$/;

/** Removes the rights of an unconfigured `default`. Unlike `reset`, these rules set no further flag. */
const CLEARING = ['resetpass', 'resetkeys', 'resetchannels', '-@all'];

export async function readUsersAndLibraries(link: NodeConnections): Promise<Pick<Manifest, 'users' | 'libraries'>> {
  const [users, libraries] = await Promise.all([readUsers(link), readFunctionLibraries(link)]);
  return { users, libraries };
}

async function readUsers(link: NodeConnections): Promise<string[]> {
  return ((await link.ask(['ACL', 'LIST'])) as Uint8Array[]).map((line) => latin1Text(line));
}

async function readFunctionLibraries(link: NodeConnections): Promise<FunctionLibrary[]> {
  const libraries = (await link.ask(['FUNCTION', 'LIST', 'WITHCODE'])) as unknown[][];
  return libraries.map((fields) => {
    const valueOf = (name: string): string => {
      const at = fields.findIndex((field, index) => index % 2 === 0 && latin1Text(field as Uint8Array) === name);
      return latin1Text(fields[at + 1] as Uint8Array);
    };
    return { name: valueOf('library_name'), source: valueOf('library_code') };
  });
}

/** Returns the names of the libraries that exist with other code, and were kept. */
export async function restoreFunctionLibraries(
  link: NodeConnections,
  all: readonly FunctionLibrary[],
  replaces: boolean,
): Promise<string[]> {
  const existing = new Map((await readFunctionLibraries(link)).map(({ name, source }) => [name, source]));
  const kept: string[] = [];
  for (const { name, source } of all) {
    // An identical library is loaded again, because an earlier attempt may have left it on one node only.
    if ((existing.get(name) ?? source) !== source && !replaces) kept.push(name);
    else await link.ask(['FUNCTION', 'LOAD', 'REPLACE', latin1Bytes(source)]);
  }
  return kept;
}

export interface UserChanges {
  /** The users that the target lacks. An unconfigured `default` counts as absent. */
  readonly absent: readonly string[];
  /** The users that exist with other rules. */
  readonly differing: readonly string[];
}

/**
 * Compares the users with the target's, and creates the absent ones if `adds` is set. Existing users are never changed,
 * so a restore cannot bring back an old password, or remove the target's. `default` is set last, because the connection
 * may lose its permissions with it.
 */
export async function restoreUsers(
  link: NodeConnections,
  lines: readonly string[],
  adds: boolean,
): Promise<UserChanges> {
  const existing = new Map((await readUsers(link)).map((line) => [nameIn(line), line]));
  const isDefault = (line: string): number => Number(nameIn(line) === 'default');
  const [absent, differing]: [string[], string[]] = [[], []];
  for (const line of lines.toSorted((a, b) => isDefault(a) - isDefault(b))) {
    const [, name = '', ...rules] = line.split(' ');
    const present = existing.get(name);
    if (present === line) continue;
    const isAbsent = present === undefined || UNCONFIGURED.test(present);
    (isAbsent ? absent : differing).push(name);
    const words = [name, ...(present === undefined ? [] : CLEARING), ...rules];
    if (isAbsent && adds) await link.ask(['ACL', 'SETUSER', ...words.map(latin1Bytes)]);
  }
  return { absent, differing };
}

function nameIn(line: string): string {
  return line.split(' ')[1] ?? '';
}
