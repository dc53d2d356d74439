/** The command line of `npm run bench -- search`. */
import { defineCommand, flag, helpList, type OptionsOf, optionalFlag } from '../../cli/command-line.ts';
import { absolutePath, integer, listOf } from '../../cli/flag-parsers.ts';
import { KVROCKS_FLAG, outputFlags, quickFlag, secondsFlag, subsetFlag, TORC_FLAG } from '../shared-flags.ts';

const PARTS = {
  documents: 'all servers: writes with two tags and a number indexed, and searches for 20 whole documents',
  text: 'Torc: writes without an index, the build of one that also has ten words, and ranked and sorted searches',
  vectors:
    'Torc and pgvector: the exact ten nearest vectors of 1,536 dimensions, by cosine; pgvector uses several cores',
  langgraph: "Torc and PostgreSQL: LangGraph's checkpointer, with ten times --langgraph-memory in saved states",
} as const;

export type PartName = keyof typeof PARTS;

export const SEARCH_COMMAND = defineCommand({
  name: 'search',
  summary: "indexed writes, searches and LangGraph's checkpointer, beside Kvrocks and PostgreSQL",
  description:
    'Runs one server at a time, each with synced writes and the same data and queries. One client sends the searches. ' +
    "A memory budget is Torc's --memory and PostgreSQL's shared_buffers; Kvrocks keeps its default cache. The " +
    "operating system's page cache is not limited, so a read that misses a server's cache need not reach the disk.",
  flags: {
    parts: subsetFlag('--parts <list>', 'parts to run', Object.keys(PARTS) as PartName[]),
    servers: subsetFlag('--servers <list>', 'servers to measure', ['torc', 'kvrocks', 'postgres']),
    documents: flag('--documents <n>', 'number of documents', integer(10_000, 1_000_000_000), '1000000'),
    vectors: flag('--vectors <list>', 'numbers of vectors', listOf(integer(100, 10_000_000)), '10000,100000'),
    memoryMiB: flag('--memory <MiB>', 'memory budget of the other parts', integer(1, 1_000_000), '512'),
    langgraphMemoryMiB: flag('--langgraph-memory <MiB>', 'memory budget of langgraph', integer(1, 1_000_000), '16'),
    seconds: secondsFlag(5),
    quick: quickFlag({ documents: 10_000, vectors: [1000], langgraphMemory: 1, seconds: 0.2 }),
    torcMain: TORC_FLAG,
    kvrocks: KVROCKS_FLAG,
    postgres: optionalFlag(
      '--postgres <folder>',
      'folder with postgres and initdb (default: build/bench/postgres/bin, else the PATH); root runs them as nobody, ' +
        'who needs access to this folder and to --dir',
      absolutePath,
    ),
    ...outputFlags('search'),
  },
  footer: helpList('Parts', Object.keys(PARTS) as PartName[], (name) => PARTS[name]),
});

export type SearchOptions = OptionsOf<typeof SEARCH_COMMAND>;
