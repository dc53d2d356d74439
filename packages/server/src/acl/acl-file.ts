/**
 * The ACL file, in Redis's syntax: one line `user NAME RULE…` per user. Error messages never quote a possible password.
 */
import { statSync } from 'node:fs';
import { isError } from '@torc/base/errors';
import { escapeByteString } from '@torc/base/bytes';
import { type CommandCatalog, asciiLowerCase } from '@torc/commands/acl/command-catalog';
import { NEW_USER_DEFAULTS, type User, isUserName } from '@torc/commands/acl/user';
import { UsersError, RuleError } from '@torc/commands/acl/user-store';
import { decodeTextFile } from '../process/decode-text-file.ts';
import { errorCodeOf, fallbackOnSystemError } from '../process/error-code.ts';
import { OWNER_ONLY_FILE_MODE } from '../process/file-access.ts';
import { replaceFile } from '../process/replace-file.ts';
import { readTextFile, TextFileError } from '../process/text-file.ts';
import { applyRules } from './rules.ts';

export { UsersError };

/** Maximum size of an ACL file. Published in `docs/reference/limits.md`. */
const MAX_BYTES = 4 * 1024 * 1024;
const MAX_PROBLEMS_SHOWN = 5;

/** Throws a `UsersError` that lists the invalid lines. */
export function readAclFile(path: string, catalog: CommandCatalog): ReadonlyMap<string, User> {
  // Require a regular file. It is read more than once, and a pipe would be empty the second time.
  if (fallbackOnSystemError(false, () => !statSync(path).isFile()))
    throw new UsersError(`${path}: an ACL file must be a regular file`);
  try {
    return parseAclFile(readTextFile(path, MAX_BYTES), path, catalog);
  } catch (error) {
    if (!(error instanceof TextFileError)) throw error;
    throw new UsersError(error.message);
  }
}

export function parseAclFile(bytes: Buffer, path: string, catalog: CommandCatalog): ReadonlyMap<string, User> {
  const decoded = decodeTextFile(bytes);
  // Redis writes key patterns as raw bytes, so invalid UTF-8 is preserved.
  const text = (decoded.includes('\uFFFD') ? bytes : Buffer.from(decoded)).toString('latin1');
  const users = new Map<string, User>();
  const problems: string[] = [];
  for (const [index, line] of text.split('\n').entries()) {
    const words = aclWordsOf(line);
    if (words[0] === undefined || words[0].startsWith('#')) continue;
    const problem = addUser(users, words, catalog);
    if (problem !== undefined) problems.push(`${path}, line ${index + 1}: ${problem}`);
  }
  if (problems.length === 0) return users;
  const more = problems.length > MAX_PROBLEMS_SHOWN ? [`${problems.length - MAX_PROBLEMS_SHOWN} more lines`] : [];
  throw new UsersError([...problems.slice(0, MAX_PROBLEMS_SHOWN), ...more].join('; '));
}

export function aclWordsOf(line: string): readonly string[] {
  return line.split(/[ \t\r]+/).filter((word) => word !== '');
}

/** Returns an error message if the line is invalid. */
export function addUser(
  users: Map<string, User>,
  words: readonly string[],
  catalog: CommandCatalog,
): string | undefined {
  const [keyword = '', name = '', ...rules] = words;
  if (asciiLowerCase(keyword) !== 'user' || !isUserName(name)) return 'expected "user" followed by a name';
  if (users.has(name)) return `duplicate user ${escapeByteString(name)}`;
  try {
    users.set(name, applyRules(NEW_USER_DEFAULTS, rules, { catalog, keepsUnknown: true }));
    return undefined;
  } catch (error) {
    if (!(error instanceof RuleError)) throw error;
    // Identify the rule by position: a password that contains a space splits into words that must not be shown.
    return `rule ${rules.indexOf(error.rule.split(' ')[0] as string) + 1} of ${escapeByteString(name)}: ${error.message}`;
  }
}

/** Replaces the file atomically and durably. A new file is readable only by its owner. */
export async function writeAclFile(path: string, lines: readonly string[]): Promise<void> {
  try {
    await replaceFile(path, Buffer.from(lines.map((line) => `${line}\n`).join(''), 'latin1'), OWNER_ONLY_FILE_MODE);
  } catch (error) {
    if (!isError(error) || errorCodeOf(error) === '') throw error;
    throw new UsersError(
      `${path} cannot be written: ${error.message}. The users are still stored in the data directory`,
    );
  }
}
