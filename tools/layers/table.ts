/**
 * The table of allowed imports between packages. A package may import only packages that are listed below it.
 *
 * This is the only place where these rules are defined. `npm run tidy` checks every import, package.json and
 * tsconfig.json against the table, and `npm run docs` draws the diagram in ARCHITECTURE.md from it.
 */
export interface Layer {
  /** The folder in packages/. The package is called `@torc/<name>`, except for `torc`, the published package. */
  readonly name: string;
  /** A short description, for the diagram. */
  readonly about: string;
  /** The packages that its sources may import. They need not exist yet. */
  readonly imports: readonly string[];
  /** Additional packages that its tests may import. All tests may import `testkit`. */
  readonly testsMay: readonly string[];
  /**
   * Whether the package is pure (I/O-free). A pure package must not import `node:` modules or npm packages, or use
   * globals for time, randomness, timers or the process. `.oxlintrc.json` lists these packages too.
   */
  readonly pure: boolean;
  /** The npm packages that a pure package may import as an exception. They must be free of I/O themselves. */
  readonly npmExceptions?: readonly string[];
  /** Packages among `imports` that only these folders of `src`, and the files directly in it, may import. */
  readonly confined?: { readonly imports: readonly string[]; readonly folders: readonly string[] };
}

export const layers: readonly Layer[] = [
  {
    name: 'testkit',
    about: 'conformance suites and test helpers; never shipped',
    imports: [
      'server',
      'dashboard',
      'client',
      'sim',
      'search',
      'control',
      'ring',
      'node',
      'json',
      'storage',
      'wire',
      'base',
    ],
    testsMay: [],
    pure: false,
  },
  {
    name: 'torc',
    about: 'the published package: library and binary',
    imports: ['cli', 'server', 'client', 'commands', 'control', 'ring', 'node', 'base'],
    testsMay: [],
    pure: false,
  },
  {
    name: 'cli',
    about: 'the command line',
    imports: ['server', 'client', 'sim', 'rdb', 'json', 'storage', 'wire', 'base'],
    testsMay: [],
    pure: false,
  },
  {
    name: 'sim',
    about: 'simulator, workloads, checkers',
    imports: [
      'server',
      'commands',
      'control',
      'ring',
      'node',
      'client',
      'cluster',
      'collections',
      'storage',
      'wire',
      'base',
    ],
    testsMay: [],
    pure: false,
  },
  {
    name: 'server',
    about: 'sockets, files, signals, workers: the I/O shell',
    imports: ['dashboard', 'commands', 'control', 'ring', 'node', 'collections', 'storage', 'wire', 'base'],
    testsMay: ['sim', 'client', 'cluster', 'rdb'],
    pure: false,
  },
  {
    name: 'dashboard',
    about: 'the live page: browser code and its bundle',
    imports: ['base'],
    testsMay: [],
    pure: false,
  },
  {
    name: 'client',
    about: 'the TypeScript client: pure logic and one socket file',
    imports: ['wire', 'base'],
    testsMay: ['sim'],
    pure: false,
  },
  {
    name: 'commands',
    about: 'Redis commands: table, execution, routing',
    imports: ['search', 'lua', 'control', 'ring', 'node', 'collections', 'rdb', 'json', 'storage', 'wire', 'base'],
    testsMay: ['sim', 'server'],
    pure: true,
    // The folder of a data command's family reaches a ring only through `ring-access.ts` and `routing`.
    confined: {
      imports: ['control', 'ring'],
      folders: ['admin', 'blocked-clients', 'cross-slot', 'embedded', 'routing', 'slicing', 'table'],
    },
  },
  {
    name: 'control',
    about: 'changing and observing a ring',
    imports: ['ring', 'node', 'cluster', 'collections', 'storage', 'wire', 'base'],
    testsMay: ['sim'],
    pure: true,
  },
  {
    name: 'ring',
    about: 'serving as a member of a ring',
    imports: ['node', 'cluster', 'collections', 'storage', 'wire', 'base'],
    testsMay: ['sim'],
    pure: true,
  },
  {
    name: 'node',
    about: "one machine's store",
    imports: ['search', 'cluster', 'collections', 'json', 'storage', 'wire', 'base'],
    testsMay: ['sim'],
    pure: true,
  },
  {
    name: 'search',
    about: 'index rows, queries and aggregations',
    imports: ['lua', 'json', 'wire', 'base'],
    testsMay: [],
    pure: true,
    npmExceptions: ['wink-porter2-stemmer'],
  },
  {
    name: 'lua',
    about: 'the Lua 5.1 interpreter for scripts',
    imports: [],
    testsMay: [],
    pure: true,
    npmExceptions: ['luaparse'],
  },
  {
    name: 'cluster',
    about: 'protocols as state machines',
    imports: ['base'],
    testsMay: ['sim'],
    pure: true,
  },
  {
    name: 'collections',
    about: 'counted B+trees for the collection types',
    imports: ['base'],
    testsMay: ['sim'],
    pure: true,
  },
  {
    name: 'rdb',
    about: "Redis's file and DUMP formats",
    imports: ['json', 'base'],
    testsMay: [],
    pure: true,
  },
  {
    name: 'json',
    about: 'JSON text and paths, on bytes',
    imports: ['base'],
    testsMay: [],
    pure: true,
  },
  {
    name: 'storage',
    about: 'the storage engine',
    imports: ['base'],
    testsMay: ['sim'],
    pure: true,
  },
  {
    name: 'wire',
    about: 'wire formats: RESP and peer messages',
    imports: ['base'],
    testsMay: ['sim'],
    pure: true,
  },
  {
    name: 'base',
    about: 'bytes, errors, invariants, record, ports',
    imports: [],
    testsMay: ['sim'],
    pure: true,
  },
];

export type FolderPair = readonly [string, string];

/**
 * The pairs of folders under `packages` that are exempt from the ban on import cycles (`folder-cycles.ts`). At
 * most six pairs may be listed.
 */
export const toleratedCycles: readonly FolderPair[] = [
  // These folders depend on each other: peer connections need the topology to find the peers, and the topology is
  // distributed over those connections.
  ['ring/src/membership', 'ring/src/peers'],
];
