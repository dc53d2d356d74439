/**
 * Raises V8's limits on function inlining. A request passes through many small functions, and each one that is not
 * inlined costs a call and argument checks. With the raised limits, a SET in a long pipeline took 1.58 µs of CPU
 * instead of 1.84 µs. Doubling the limits again gained nothing.
 *
 * V8 reads these flags each time it compiles a function. The flags apply to the whole process, so embedded nodes do not
 * set them.
 */
import { setFlagsFromString } from 'node:v8';

/**
 * The maximum total bytecode that V8 inlines into one function (default: 920 bytes). `LARGEST_INLINED_BYTES` is the
 * maximum size of a single inlined function (default: 460 bytes).
 */
const ALL_INLINED_BYTES = 2500;
const LARGEST_INLINED_BYTES = 800;

/** Raises V8's limits on function inlining. Call this before serving requests. */
export function raiseV8InliningLimits(): void {
  setFlagsFromString(`--max-inlined-bytecode-size-cumulative=${ALL_INLINED_BYTES}`);
  setFlagsFromString(`--max-inlined-bytecode-size=${LARGEST_INLINED_BYTES}`);
}
