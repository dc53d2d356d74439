/**
 * Tunes V8's optimizing compilers. V8 reads these flags each time it compiles a function. They apply to the whole
 * process, so embedded nodes do not set them.
 */
import { setFlagsFromString } from 'node:v8';

/**
 * The maximum bytecode that V8 inlines into one function (default: 920 bytes), and the maximum size of a single inlined
 * function (default: 460 bytes). A request passes through many small functions. With these limits, a SET in a long
 * pipeline takes a seventh less CPU time; doubling them again gains nothing.
 */
const ALL_INLINED_BYTES = 2500;
const LARGEST_INLINED_BYTES = 800;

/**
 * Calls of a function before V8's most expensive compiler optimizes it (default: 3,000). That compiler needs over two
 * seconds of CPU time for a node's hot functions, in jobs of up to 50 ms, which take the core from the event loop on a
 * small machine. At a moderate load, the higher threshold spreads the jobs over minutes, while the mid-tier compiler's
 * code runs. At a load that needs the fastest code, it is still reached within seconds.
 */
const CALLS_BEFORE_TURBOFAN = 30_000;

/** Call this before serving requests. */
export function tuneV8Compilers(): void {
  setFlagsFromString(`--max-inlined-bytecode-size-cumulative=${ALL_INLINED_BYTES}`);
  setFlagsFromString(`--max-inlined-bytecode-size=${LARGEST_INLINED_BYTES}`);
  setFlagsFromString(`--invocation-count-for-turbofan=${CALLS_BEFORE_TURBOFAN}`);
}
