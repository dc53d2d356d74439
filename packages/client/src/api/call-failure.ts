/**
 * Adds the operation, the key, the node and the caller's stack frames to the error of a call. All the work is done
 * after the failure: capturing a stack when a call begins would cost more than a read from memory.
 */
import { latin1Text } from '@torc/base/bytes';
import { quotedText } from '@torc/base/json-text';
import { bufferOf } from './bytes.ts';
import { TorcError, UnknownOutcome } from './errors.ts';

const MAX_KEY_BYTES = 100;
const MAX_NAME_BYTES = 32;

export interface CallSubject {
  /** The first is the name of the command. It is a byte array only in `Store.command`. */
  readonly args: readonly (string | Uint8Array)[];
  readonly key: Uint8Array | undefined;
}

/** Rejects with a copy of `failure`, because several calls may share the original. */
export async function rejectWithContext(
  failure: TorcError,
  subject: CallSubject | undefined,
  node?: string,
): Promise<never> {
  // V8 lists the functions that await this promise, but it takes two microtasks until the call's promise follows it.
  await Promise.resolve();
  await Promise.resolve();
  const isVerbatim = subject === undefined || isApplicationsReply(failure, subject);
  const message = isVerbatim ? failure.message : `${failure.message} (${describe(subject, node)})`;
  const options = 'cause' in failure ? { cause: failure.cause } : undefined;
  throw failure instanceof UnknownOutcome
    ? new UnknownOutcome(failure.id, message, options)
    : new TorcError(failure.code, message, options);
}

/** Names an update or a transaction by the first of its keys, which are results of `bytesToMapKey`. */
export function describeUpdate([name]: readonly string[]): string {
  return describe({ args: ['UPDATE'], key: name === undefined ? undefined : Buffer.from(name, 'latin1') }, undefined);
}

/** Applications compare the replies to their own scripts and commands. */
function isApplicationsReply({ code }: TorcError, { args }: CallSubject): boolean {
  return code === 'script' || (code === 'invalid' && typeof args[0] !== 'string');
}

/** For example `GET "user:1" on 10.0.0.1:7379`. */
function describe({ args: [name = ''], key }: CallSubject, node: string | undefined): string {
  const command = typeof name === 'string' ? name : latin1Text(name, 0, Math.min(name.length, MAX_NAME_BYTES));
  const words = [command.toUpperCase().replace(/^TORC\.(?=GET|PUT|SCAN|RESOLVE)/, '')];
  if (key !== undefined)
    words.push(
      quotedText(bufferOf(key).toString('utf8', 0, MAX_KEY_BYTES)) + (key.length > MAX_KEY_BYTES ? '...' : ''),
    );
  if (node !== undefined) words.push('on', node);
  return words.join(' ');
}
