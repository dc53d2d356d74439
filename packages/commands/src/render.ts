/** What became of a request in the ring, as a RESP reply. */
import { CodecError } from '@torc/base/errors';
import type { Rejected } from '@torc/node/admin/ring-api';
import { REFUSAL_CODES, failureText } from './errors.ts';
import type { Render } from '@torc/server/resp/ring/parked-replies';

export const REJECTION_CODES: Readonly<Record<Rejected['code'], string>> = {
  ...REFUSAL_CODES,
  unavailable: 'UNAVAILABLE',
  'level-impossible': 'LEVEL',
  'timed-out': 'TIMEOUT',
  'no-bucket': 'ERR',
  damaged: 'DAMAGED',
  'bad-cursor': 'ERR',
  'batch-too-large': 'ERR',
};

/** An error line; also what a peer sent of it goes in as printable text only. */
export function failure(outcome: Rejected): Render {
  const text = `${REJECTION_CODES[outcome.code]} ${outcome.text}`;
  const render: Render = (reply) => reply.error(text);
  render.hasFailed = true;
  return render;
}

/** What is wrong with the arguments: found at once, answered in its turn. */
export function answerError(text: string): Render {
  return (reply) => reply.error(text);
}

/** An operation that threw, as the errors of a node that is alone are answered; what is a bug is thrown on. */
export function thrown(error: unknown): Render {
  if (error instanceof CodecError) return answerError('UNAVAILABLE another node sent a malformed answer');
  const text = failureText(error);
  if (text === undefined) throw error;
  return (reply) => reply.error(text);
}
