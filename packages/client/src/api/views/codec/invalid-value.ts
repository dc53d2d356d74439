/** The error for a value that a view cannot read or write. */
import { TorcError } from '../../errors.ts';
import { pathOf } from './schema-runs.ts';
import type { SchemaIssue } from './standard-schema.ts';

const MAX_PATH_PARTS_SHOWN = 8;

/**
 * Thrown with the code `invalid` when a value cannot be written as JSON, when a stored value is not JSON, or when
 * either does not match its schema.
 */
export class InvalidValue extends TorcError {
  override readonly name: string = 'InvalidValue';
  /** The whole key, including the prefix of its view. */
  readonly key: string;
  /** The reasons why the value is invalid. Each issue's `path` starts with a hash's field, or a stream entry's id. */
  readonly issues: readonly SchemaIssue[];
  /** The stored text, if the value was read. After a pop, this is the only copy of the element. */
  readonly text: string | undefined;

  constructor(key: string, issues: readonly SchemaIssue[], text?: string) {
    const subject = text === undefined ? 'the new value' : 'the stored value';
    const more = issues.length > 1 ? ` (and ${issues.length - 1} more)` : '';
    super('invalid', `${subject} of the key ${JSON.stringify(key)} is invalid${issueText(issues[0])}${more}`);
    this.key = key;
    this.issues = issues;
    this.text = text;
  }
}

/** The location of a value, for errors. */
export interface Place {
  readonly key: string;
  /** The field of a hash, or the id of a stream's entry. */
  readonly field?: string | undefined;
}

export function invalidAt({ key, field }: Place, issues: readonly SchemaIssue[], text?: string): InvalidValue {
  const inField = ({ message, path = [] }: SchemaIssue): SchemaIssue => ({
    message,
    path: [...(field === undefined ? [] : [field]), ...path],
  });
  return new InvalidValue(key, Array.from(issues, inField), text);
}

function issueText(issue: SchemaIssue | undefined): string {
  if (issue === undefined) return '';
  const path = pathOf(issue).slice(0, MAX_PATH_PARTS_SHOWN).join('.');
  return `${path === '' ? '' : ` at ${path}`}: ${issue.message}`;
}
