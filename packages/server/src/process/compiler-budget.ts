/**
 * Lets the runtime's compiler put more small functions into one: a request passes through many, and what the usual budget leaves out are calls,
 * each with its checks of what it is given. With this budget a SET in a long pipeline took 1.58 us of the processor, where it had taken 1.84;
 * with twice as much of it no less.
 *
 * Read whenever a function is compiled. It holds for the whole process, so only one that is nothing but a node sets it.
 */
import { setFlagsFromString } from 'node:v8';

/** Bytes of bytecode: of all that one function takes in, and of the largest that is taken in. The runtime's own: 920 and 460. */
const ALL_INLINED_BYTES = 2500;
const LARGEST_INLINED_BYTES = 800;

/** To be called before requests come. */
export function inlineMore(): void {
  setFlagsFromString(`--max-inlined-bytecode-size-cumulative=${ALL_INLINED_BYTES}`);
  setFlagsFromString(`--max-inlined-bytecode-size=${LARGEST_INLINED_BYTES}`);
}
