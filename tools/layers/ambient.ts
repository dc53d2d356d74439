/**
 * The globals that pure (I/O-free) packages may not use. Those packages must access time, randomness, timers and the
 * process through injected interfaces, so that a simulation depends only on its seed.
 *
 * The compiler already rejects most of these globals, because a pure package's tsconfig.json sets `types` to an empty
 * list. This list catches the remaining uses: globals that TypeScript's standard library declares, such as `Date`, and
 * uses that are hidden by a type assertion.
 */
export const forbiddenGlobals: readonly string[] = [
  'Date',
  'globalThis',
  'WeakRef',
  'FinalizationRegistry',
  'Intl',
  'eval',
  'setTimeout',
  'setInterval',
  'setImmediate',
  'clearTimeout',
  'clearInterval',
  'clearImmediate',
  'queueMicrotask',
  'Buffer',
  'process',
  'fetch',
  'TextEncoder',
  'TextDecoder',
  'performance',
  'console',
  'crypto',
  'require',
];

/** Properties that pure (I/O-free) packages may not use, although the rest of the global object is allowed. */
export const forbiddenGlobalMembers: readonly (readonly [object: string, property: string])[] = [['Math', 'random']];
