/** The error for a collection whose head and pages do not form valid trees. */
import { DamageError } from '@torc/base/errors';

export class DamagedCollectionError extends DamageError {
  constructor(detail: string) {
    super('', 0, detail);
    this.message = `the collection is damaged (${detail})`;
  }
}
