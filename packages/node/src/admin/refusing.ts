/** Turns an edit of the topology that breaks a rule into a value. */
import { ChangeRefusal } from '@torc/cluster/moves/requests';
import { TopologyError } from '@torc/cluster/topology/topology';
import type { Refused } from './growth-types.ts';

export async function refusing<T>(work: () => Promise<T>): Promise<T | Refused> {
  try {
    return await work();
  } catch (error) {
    if (!(error instanceof TopologyError)) throw error;
    return { refused: error instanceof ChangeRefusal ? error.code : 'invalid', message: error.message };
  }
}
