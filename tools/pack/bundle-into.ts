/** `bundle-into.ts FOLDER`: runs the bundler, for callers that are synchronous or cannot load TypeScript. */
import { bundle } from './bundle.ts';

await bundle(process.argv[2] as string);
