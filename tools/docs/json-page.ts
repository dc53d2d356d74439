/**
 * Generates `docs/reference/json.md` from the types of the values that the command line prints. The compiler infers
 * them at each call of a printing function, so the page needs no list of outputs that could be forgotten.
 */
import { basename, join } from 'node:path';
import type { Node } from 'typescript/ast';
import { isCallExpression, isIdentifier } from 'typescript/ast/is';
import { API, type Checker, type Project, SymbolFlags, type Type, TypeFlags } from 'typescript/sync';
import { root } from '../root.ts';
import { filesUnder } from '../source/files.ts';
import { wrapPage } from '../source/wrap.ts';

export const JSON_PAGE = 'docs/reference/json.md';

const INTRODUCTION = `# JSON output

This page is generated from the types of the values that \`--json\` prints. \`TORC.STATUS\` returns a
[NodeStatus](#nodestatus). A command with several actions has a table for each form of its output. \`torc inspect\` is omitted, because its fields change with the storage formats.

A field with \`?\` may be absent, and later releases may add fields. Names end in their unit, and a point in time is in
ms since 1970. \`bytes\` is a string if it is valid UTF-8, and otherwise \`{"hex": "00ff"}\`. The
[glossary](glossary.md#older-names-in-json-metrics-and-formats) explains names such as \`seats\`.

For a collection, \`torc get\` has no \`context\`, and adds \`type\`, \`length\` and \`elements\`. An element is \`bytes\`, or
has the fields \`field\` and \`value\` (hash), \`member\` and \`score\` (sorted set), or \`id\` and \`fields\` (stream).
For a JSON document it adds \`type\`, and the text as \`document\`.`;

/** The functions that print JSON, with the position of the argument that they print. */
const PRINTERS: Readonly<Record<string, number>> = { printJson: 0, jsonLine: 0, printReport: 1 };

/** The commands of the files that are not named after their one command. */
const COMMANDS_BY_FILE: Readonly<Record<string, string>> = {
  compare: 'verify, repair',
  demo: 'autoscale',
  'run-membership-change': 'add, remove, replace, weight, rebalance, replicas, dc',
};

export function jsonPage(): string {
  const config = join(root, 'packages/cli/tsconfig.json');
  const api = new API({ cwd: root });
  try {
    const project = api.createSnapshot({ openProjects: [config] }).getConfiguredProject(config);
    if (project === undefined) throw new Error(`the compiler cannot open ${config}`);
    const tables = new FieldTables(project.checker);
    tables.formsOf(nodeStatusType(project));
    const commands = [...outputsByCommand(project)]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .flatMap(([command, types]) => [`### torc ${command}`, ...new Set(types.flatMap((one) => tables.formsOf(one)))]);
    return wrapPage(`${[INTRODUCTION, '## Commands', ...commands, '## Types', ...tables.namedTypes()].join('\n\n')}\n`);
  } finally {
    api.close();
  }
}

/** Finds the type of the reply of TORC.STATUS, where the command line imports it. */
function nodeStatusType({ checker }: Project): Type {
  const document = join(root, 'packages/cli/src/ask-node.ts');
  const name = checker.resolveName('NodeStatus', SymbolFlags.Type | SymbolFlags.Alias, { document, position: 0 });
  if (name === undefined) throw new Error(`${document} does not import NodeStatus`);
  return checker.getDeclaredTypeOfSymbol(checker.getAliasedSymbol(name));
}

function outputsByCommand({ program, checker }: Project): Map<string, Type[]> {
  const outputs = new Map<string, Type[]>();
  for (const path of filesUnder('packages/cli/src', '.ts').filter((one) => !one.endsWith('/inspect.ts'))) {
    const command = COMMANDS_BY_FILE[basename(path, '.ts')] ?? basename(path, '.ts');
    const visit = (node: Node): void => {
      const isCall = isCallExpression(node) && isIdentifier(node.expression);
      const argument = isCall ? node.arguments[PRINTERS[node.expression.text] ?? -1] : undefined;
      const type = argument && checker.getTypeAtLocation(argument);
      // A function that only passes its argument on is in `PRINTERS` itself.
      if (type !== undefined && (type.flags & TypeFlags.Unknown) === 0)
        outputs.set(command, [...(outputs.get(command) ?? []), type]);
      node.forEachChild(visit);
    };
    program.getSourceFile(join(root, path))?.forEachChild(visit);
  }
  return outputs;
}

/** Describes types as tables. A named type is linked and described once; the fields of any other get dotted names. */
class FieldTables {
  readonly #checker: Checker;
  readonly #named = new Map<string, Type>();

  constructor(checker: Checker) {
    this.#checker = checker;
  }

  /** Returns a table or a sentence for each alternative of a type. */
  formsOf(type: Type): string[] {
    return alternativesOf(type).map((form) => {
      const rows: string[] = [];
      const text = this.#textOf(form, '', rows);
      return rows.length === 0 ? `Prints: ${text}.` : tableOf(rows);
    });
  }

  /** Returns the sections of all types that have been linked, and of those that they link. */
  namedTypes(): string[] {
    const sections: string[] = [];
    // The iteration also visits the entries that it adds.
    for (const [name, type] of this.#named) sections.push(`### ${name}\n\n${tableOf(this.#rowsOf(type, ''))}`);
    return sections.sort();
  }

  #rowsOf(type: Type, path: string): string[] {
    const checker = this.#checker;
    return checker.getPropertiesOfType(type).flatMap((field) => {
      const fieldType = checker.getTypeOfSymbol(field);
      const forms = alternativesOf(fieldType);
      if (forms.length === 0) return [];
      const isOptional = (field.flags & SymbolFlags.Optional) !== 0 || membersOf(fieldType).length > forms.length;
      const name = path === '' ? field.name : `${path}.${field.name}`;
      const nested: string[] = [];
      const text = this.#textOf(fieldType, name, nested);
      const about = field.getDocumentationComment(checker).replaceAll(/\s+/g, ' ').replaceAll('|', '\\|');
      return [`| \`${name}${isOptional ? '?' : ''}\` | ${text} | ${about} |`, ...new Set(nested)];
    });
  }

  /** Adds the fields of unnamed objects to `rows`. */
  #textOf(type: Type, path: string, rows: string[]): string {
    const texts = alternativesOf(type).map((form) => this.#textOfOne(form, path, rows));
    return [...new Set(texts)]
      .sort()
      .join(', ')
      .replace('`false`, `true`', 'boolean')
      .replace(/(bytes.*), string$/, '$1');
  }

  #textOfOne(type: Type, path: string, rows: string[]): string {
    const checker = this.#checker;
    const constraint = type.isTypeParameter() ? checker.getConstraintOfTypeParameter(type) : undefined;
    if (constraint !== undefined) return this.#textOf(constraint, path, rows);
    if (type.isLiteralType()) return `\`${checker.typeToString(type)}\``;
    if ((type.flags & (TypeFlags.String | TypeFlags.Number | TypeFlags.Null)) !== 0) return checker.typeToString(type);
    if (!type.isObjectType() && !type.isIntersectionType())
      throw new Error(`the JSON output ${path} has the type ${checker.typeToString(type)}, which cannot be described`);
    const name = type.isClassOrInterface() || type.isTypeReference() ? type.getSymbol()?.name : undefined;
    if (
      checker
        .getPropertiesOfType(type)
        .map((field) => field.name)
        .join() === 'hex'
    )
      return 'bytes';
    if (name === 'Uint8Array') return 'hexadecimal string';
    if (name?.endsWith('Error') === true) return 'string';
    const parameters = type.isTypeReference() ? checker.getTypeArguments(type) : [];
    if (checker.isArrayLikeType(type))
      return `array of ${[...new Set(parameters.map((one) => this.#textOf(one, `${path}[]`, rows)))].join(', ')}`;
    const value = name?.endsWith('Map') === true ? parameters[1] : checker.getIndexInfosOfType(type)[0]?.valueType;
    if (value !== undefined) return `map of ${this.#textOf(value, `${path}.*`, rows)}`;
    if (name !== undefined && (this.#named.get(name) ?? type) === type) {
      this.#named.set(name, type);
      return `[${name}](#${name.toLowerCase()})`;
    }
    rows.push(...this.#rowsOf(type, path));
    return 'object';
  }
}

function membersOf(type: Type): readonly Type[] {
  return type.isUnionType() ? type.getTypes() : [type];
}

/** JSON omits a field whose value is `undefined`. */
function alternativesOf(type: Type): readonly Type[] {
  return membersOf(type).filter(({ flags }) => (flags & (TypeFlags.Undefined | TypeFlags.Never)) === 0);
}

function tableOf(rows: readonly string[]): string {
  return ['| field | type | meaning |', '|---|---|---|', ...rows].join('\n');
}
