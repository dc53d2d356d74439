/** Shorthands for the tests: commands as lines of words, and small models. */
import { type Answer, SearchModel } from '@torc/testkit/search-model';

export function words(line: string): string[] {
  return line === '' ? [] : line.split(' ');
}

export function utf8(text: string): string {
  return Buffer.from(text).toString('latin1');
}

export function blobOf({ buffer }: ArrayBufferView): string {
  return Buffer.from(buffer).toString('latin1');
}

/** Creates the index `i` and its documents, which are JSON if the definition says so. */
export function modelOf(definition: string, documents: Record<string, Record<string, unknown>>): SearchModel {
  const model = new SearchModel();
  model.run('FT.CREATE', 'i', ...words(definition));
  for (const [name, fields] of Object.entries(documents)) {
    if (definition.startsWith('ON JSON')) model.run('JSON.SET', name, '$', utf8(JSON.stringify(fields)));
    else model.run('HSET', name, ...Object.entries(fields).flat().map(String));
  }
  return model;
}

/** Searches in dialect 2, unless the options name another. */
export function search(model: SearchModel, query: string, options = '', ...more: string[]): Answer[] {
  return model.run('FT.SEARCH', 'i', query, 'DIALECT', '2', ...words(options), ...more) as Answer[];
}

/** Returns the names of the hits in alphabetical order, with spaces between them. */
export function hits(model: SearchModel, query: string, options = '', ...more: string[]): string {
  const names = search(model, query, `NOCONTENT LIMIT 0 1000 ${options}`.trim(), ...more).slice(1) as string[];
  return names.sort().join(' ');
}
