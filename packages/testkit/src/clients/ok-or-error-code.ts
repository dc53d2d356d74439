/** Resolves to `ok` if a client call succeeds, or else to its error code. */
import { TorcError } from '@torc/client/api/errors';

export async function okOrErrorCode(call: Promise<unknown>): Promise<string> {
  try {
    await call;
    return 'ok';
  } catch (error) {
    if (error instanceof TorcError) return error.code;
    throw error;
  }
}
