/**
 * Evaluates generated JavaScript. Scripts that differ only in their names and literals have the same source, so a
 * client that writes its data into each script need not wait for V8's compiler.
 */
import { ResourceLimitError } from './errors.ts';

type Factory = (constants: readonly unknown[]) => unknown;

/** The total length of the cached sources. In a worker, the cache counts as memory of the running script. */
const MAX_SOURCE_BYTES = 256 * 1024;

/**
 * V8's own cache keeps the source and code of every `new Function` for minutes, whatever their size. It skips a source
 * that has a tagged template.
 */
const PROLOGUE = "'use strict';if(false)K``;return";

export class CodeCache {
  readonly #factories = new Map<string, Factory>();
  #sizeBytes = 0;

  /**
   * Returns the value of an expression in which `K` stands for `constants`. V8 optimizes a function for its own
   * constants only if its code is not shared.
   */
  evaluate(source: string, constants: readonly unknown[], mayShare: boolean): unknown {
    const factory = mayShare && source.length <= MAX_SOURCE_BYTES ? this.#shared(source) : factoryOf(source);
    // The optimizer treats the elements of a frozen array as constants.
    return factory(Object.freeze(constants));
  }

  #shared(source: string): Factory {
    const known = this.#factories.get(source);
    if (known !== undefined) return known;
    const factory = factoryOf(source);
    this.#sizeBytes += source.length;
    if (this.#sizeBytes > MAX_SOURCE_BYTES) {
      this.#factories.clear();
      this.#sizeBytes = source.length;
    }
    this.#factories.set(source, factory);
    return factory;
  }
}

function factoryOf(source: string): Factory {
  try {
    // oxlint-disable-next-line typescript/no-implied-eval -- the source has no text of a script (`compiler/emitter.ts`)
    return new Function('K', PROLOGUE + source) as Factory;
  } catch (error) {
    if (!(error instanceof EvalError)) throw error;
    throw new ResourceLimitError(
      'code-generation',
      'this process cannot run Lua: start Node without --disallow-code-generation-from-strings',
    );
  }
}
