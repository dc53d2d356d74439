/** Builds elements without JSX, which the repository's tools do not parse. A string child is always text. */
import { type ComponentChildren, h, type JSX } from 'preact';

export type View = ComponentChildren;

type Elements = JSX.IntrinsicElements;

/** A string in place of the attributes is the element's class. */
export function htmlElement<Name extends keyof Elements>(
  name: Name,
  attributes: string | Elements[Name],
  ...children: View[]
): View {
  const props: object = typeof attributes === 'string' ? { class: attributes || undefined } : attributes;
  return h(name as string, props, ...children);
}

/** A titled part of the page. `note` is shown beside the title. */
export function card(id: string, title: string, note: string, ...children: View[]): View {
  return htmlElement(
    'section',
    { id, class: 'card', 'aria-labelledby': `${id}-title` },
    htmlElement('div', 'card-head', htmlElement('h2', { id: `${id}-title` }, title), htmlElement('p', 'muted', note)),
    ...children,
  );
}

export function button(content: View, onClick: () => void, attributes: Elements['button'] = {}): View {
  return htmlElement('button', { type: 'button', onClick, ...attributes }, content);
}

export type Figure = readonly [label: string, value: string | null];

export function figureList(figures: readonly Figure[], className = 'figure-list'): View {
  const items = figures.map(([label, value]) =>
    htmlElement('div', '', htmlElement('dt', 'muted', label), htmlElement('dd', '', value)),
  );
  return htmlElement('dl', className, items);
}

/** Shows users' text. The element keeps right-to-left text from reordering what surrounds it. */
export function bidiIsolatedText(text: string): View {
  return htmlElement('bdi', 'user-text', text);
}

/** Shows users' text on one line. A click or the keyboard's focus reveals the rest. */
export function clippedText(className: string, text: string): View {
  return htmlElement('span', { class: `clipped ${className}`, title: text, tabIndex: 0 }, bidiIsolatedText(text));
}

export function emptyStateNote(text: string): View {
  return htmlElement('p', 'empty', text);
}

export function deniedNote(command: string): View {
  return emptyStateNote(`This user may not run ${command}.`);
}

/** The note for a user who may not run the command, or may use it in no database. */
export function keysDeniedNote(command: string, mayRun: boolean): View {
  return mayRun ? emptyStateNote('This user may not read any keys.') : deniedNote(command);
}

export function errorNote(text: string): View {
  return htmlElement('p', { class: 'error', role: 'alert' }, text);
}

export interface Column<Row> {
  readonly title: string;
  /** `number` aligns the column to the right, and `wide` hides it on a phone. */
  readonly class?: string;
  cell(row: Row, index: number): View;
}

export function table<Row>(columns: readonly Column<Row>[], rows: readonly Row[]): View {
  const head = columns.map((column) => htmlElement('th', { class: column.class, scope: 'col' }, column.title));
  const body = rows.map((row, index) =>
    htmlElement('tr', '', ...columns.map((column) => htmlElement('td', column.class ?? '', column.cell(row, index)))),
  );
  return htmlElement(
    'table',
    '',
    htmlElement('thead', '', htmlElement('tr', '', ...head)),
    htmlElement('tbody', '', ...body),
  );
}

/** Lets content scroll, also by keyboard. */
export function scrollableRegion(label: string, content: View): View {
  return htmlElement('div', { class: 'scrolling', role: 'group', 'aria-label': label, tabIndex: 0 }, content);
}

/** A horizontal bar that illustrates a figure which is also given as text. */
export function horizontalBar(share: number, isWarning = false): View {
  return htmlElement(
    'span',
    isWarning ? 'bar warning' : 'bar',
    htmlElement('span', { style: { width: `${100 * Math.min(1, share)}%` } }),
  );
}

export function select<T>(label: string, options: readonly T[], chosen: T, choose: (option: T) => void): View {
  return htmlElement(
    'label',
    'field',
    htmlElement('span', '', label),
    htmlElement(
      'select',
      { onChange: ({ currentTarget }) => choose(options[currentTarget.selectedIndex] as T) },
      ...options.map((option) => htmlElement('option', { selected: option === chosen }, String(option ?? 'any'))),
    ),
  );
}

export function checkbox(label: string, checked: boolean, set: (checked: boolean) => void): View {
  return htmlElement(
    'label',
    'choice',
    htmlElement('input', { type: 'checkbox', checked, onChange: ({ currentTarget }) => set(currentTarget.checked) }),
    label,
  );
}

export function textField(label: string, attributes: Elements['input']): View {
  const verbatim = { autocomplete: 'off', autocapitalize: 'off', spellcheck: false } as const;
  return htmlElement(
    'label',
    'field grow',
    htmlElement('span', '', label),
    htmlElement('input', { ...verbatim, ...attributes }),
  );
}
