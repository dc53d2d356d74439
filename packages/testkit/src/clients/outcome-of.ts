/** How a call of the client ended: `ok`, or the code of its error. */
import { TorcError } from '@torc/client/api/errors';

export async function outcomeOf(call: Promise<unknown>): Promise<string> {
  try {
    await call;
    return 'ok';
  } catch (error) {
    if (error instanceof TorcError) return error.code;
    throw error;
  }
}
