/** `npm run bench -- search`. A run takes minutes, so every result is printed when it is known. */
import { describeMachine } from '../machine.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import { machineText } from '../text.ts';
import { measureDocuments, measureText } from './documents.ts';
import { measureLangGraph } from './langgraph.ts';
import type { PartName, SearchOptions } from './options.ts';
import { SearchRun } from './search-run.ts';
import { measureVectors } from './vectors.ts';

const PARTS: Readonly<Record<PartName, (run: SearchRun) => Promise<void>>> = {
  documents: measureDocuments,
  text: measureText,
  vectors: measureVectors,
  langgraph: measureLangGraph,
};

export async function benchSearch(options: SearchOptions): Promise<void> {
  const dataRoot = makeDataRoot(options.dataFolder);
  const machine = describeMachine(dataRoot);
  const run = new SearchRun(options, dataRoot);
  for (const part of options.parts) await PARTS[part](run);
  const software = [...run.software.values()].join(', ');
  writeResult(options.jsonFile, { bench: 'search', machine, software, options, rows: run.rows });
  process.stdout.write(`\n${machineText(machine, software)}`);
}
