/** Lets an iteration report and skip the stored values that are invalid. */
import { InvalidValue } from './codec/invalid-value.ts';

/** The option of an iteration that can skip invalid values. */
export interface SkipOptions {
  /** Is called and awaited for each invalid value, which is then skipped. By default, one ends the iteration. */
  readonly onInvalid?: ((error: InvalidValue, id: string) => unknown) | undefined;
}

/** Resolves to `undefined` if the value was invalid, and has been reported. */
type Skipper = <T>(id: string, decode: () => Promise<T>) => Promise<T | undefined>;

export function skipperOf({ onInvalid }: SkipOptions): Skipper {
  return async (id, decode) => {
    try {
      return await decode();
    } catch (error) {
      if (!(error instanceof InvalidValue) || !onInvalid) throw error;
      await onInvalid(error, id);
      return undefined;
    }
  };
}
