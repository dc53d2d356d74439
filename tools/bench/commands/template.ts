/**
 * Expands the templates of `cases.ts` into requests. A template has words that are separated by spaces, and commands
 * that are separated by ` ; `. Text in double quotes is one word, and is not expanded.
 *
 * - `~` is the number of the request, and `#` that of its key. `@` is the number of an element of that key.
 * - `[...]` is repeated `$n` times, and `{...}` once for each element of a key, with the count so far in place of `%`.
 * - The variables, such as `$n`, are described at `variablesOf`.
 */
import { encodeCommandAsResp } from '@torc/testkit/clients/raw-client';

export interface Size {
  readonly name: 'small' | 'large';
  readonly keys: number;
  /** The elements of each collection. */
  readonly elements: number;
  /** The elements or keys that a command with many of them names or returns. */
  readonly batch: number;
  readonly valueBytes: number;
  readonly connections: number;
}

export const SIZES: readonly Size[] = [
  { name: 'small', keys: 1000, elements: 8, batch: 4, valueBytes: 100, connections: 50 },
  { name: 'large', keys: 1, elements: 10_000, batch: 1000, valueBytes: 65_536, connections: 8 },
];

/** Values that differ between servers, such as a DUMP payload, by the word that stands for them. */
export type Captured = ReadonlyMap<string, Uint8Array>;

export function commandNamesOf(template: string): string[] {
  return template.split(' ; ').map((command) => command.split(' ', 1).join().toLowerCase());
}

/** Returns the commands of one request, each as its words. */
export function expand(template: string, size: Size, request: number): string[][] {
  const variables = variablesOf(size);
  const fill = (word: string, item: number): string =>
    word.replaceAll(/[~#@%]|\$[a-z]+/g, (name) => {
      if (name === '~') return String(request);
      if (name === '#') return String(request % size.keys);
      if (name === '%') return String(item);
      // A prime step visits all elements in a scattered order.
      if (name === '@') return String(((Math.floor(request / size.keys) + item) * 7919) % size.elements);
      return variables[name]?.(item) ?? name;
    });
  const wordsOf = (part: string): string[] => {
    if (part.startsWith('"')) return [part.slice(1, -1)];
    if (!/^[[{]/.test(part) || part.length === 1) return fill(part, 0).split(' ');
    const words = part.slice(1, -1).split(' ');
    const length = part.startsWith('[') ? size.batch : size.elements;
    return Array.from({ length }, (_, item) => words.flatMap((word) => fill(word, item).split(' '))).flat();
  };
  return template
    .split(' ; ')
    .map((command) => (command.match(/"[^"]*"|\[[^\]]{2,}\](?= |$)|\{[^}]*\}|\S+/g) ?? []).flatMap(wordsOf));
}

export function encodeRequest(template: string, size: Size, request: number, captured: Captured): Buffer {
  const commands = expand(template, size, request).map((words) => words.map((word) => captured.get(word) ?? word));
  return Buffer.concat(commands.map((words) => encodeCommandAsResp(words)));
}

function variablesOf({ batch, elements, valueBytes }: Size): Readonly<Record<string, (item: number) => string>> {
  return {
    $n: () => String(batch),
    /** The index of a batch's last element. */
    $last: () => String(batch - 1),
    /** The offset of a value's last bit. */
    $bits: () => String(8 * valueBytes - 1),
    $value: () => 'v'.repeat(valueBytes),
    /** A string whose length grows like that of a batch. */
    $word: () => 'abcd'.repeat(batch / 4),
    /** A JSON string of the length of a value. */
    $text: () => `"${'v'.repeat(valueBytes)}"`,
    /** A JSON object with an item for each element, whose scalars follow the items. */
    $document: () => {
      const items = Array.from({ length: elements }, (_, id) => ({ id, name: `item${id}` }));
      return JSON.stringify({ items, title: 'order', count: 1, isOpen: true });
    },
    /** The longitude and latitude of a point on a grid of about 1 km. */
    $point: (item) => `${10 + (item % 100) / 100} ${50 + Math.floor(item / 100) / 100}`,
  };
}
