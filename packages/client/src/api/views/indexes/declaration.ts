/**
 * The fields that a JSON view declares, and the definition of their search index. The index is named after its
 * definition, so equal declarations share one, and a changed declaration never alters another's.
 */
import { createHash } from 'node:crypto';
import { types } from 'node:util';
import { TorcError } from '../../errors.ts';
import { checkOptions } from '../../options.ts';
import type { Word } from '../backend.ts';
import { nameBytes } from '../command-words.ts';

/** The type of an indexed field. A `date` needs a schema that restores it, such as `z.coerce.date()`. */
export type FieldType = 'string' | 'number' | 'boolean' | 'date' | 'string[]';

/** A value in a filter. */
export type FieldValue = string | number | boolean | Date;

/** The declaration of one field. Only strings and numbers can be `unique`; `null` and a missing field never clash. */
export type Index<Type extends FieldType = FieldType> =
  Type | { readonly type: Type; readonly unique?: Type extends 'string' | 'number' ? boolean : false };

/** The argument of `JsonView.withIndexes`. A name is a property, or a path of up to four, such as `address.city`. */
export type Indexes<T> = unknown extends T
  ? Readonly<Record<string, Index>>
  : { readonly [Name in PathsOf<T>]?: Index<TypeOf<ValueAt<T, Name>>> };

/** Makes an unknown field or option a compile error, which an inferred type alone would accept. */
export type OnlyFieldsOf<T, Declared> = Without<Exclude<keyof Declared, keyof Indexes<T>>> & {
  readonly [Name in keyof Declared]: Declared[Name] extends string
    ? unknown
    : Without<Exclude<keyof Declared[Name], 'type' | 'unique'>>;
};

type Without<Names extends PropertyKey> = Readonly<Record<Names, never>>;

/** The types of the declared fields' values, by name. */
export type FieldsOf<T, Declared> = {
  -readonly [Name in keyof Declared & string]: unknown extends ValueAt<T, Name>
    ? ValueOfType[Extract<Declared[Name] extends { readonly type: infer Type } ? Type : Declared[Name], FieldType>]
    : NonNullable<ValueAt<T, Name>>;
};

interface ValueOfType {
  string: string;
  number: number;
  boolean: boolean;
  date: Date;
  'string[]': string[];
}

type TypeOf<Value> = unknown extends Value
  ? FieldType
  : { [Type in FieldType]: NonNullable<Value> extends Readonly<ValueOfType[Type]> ? Type : never }[FieldType];

/** The depth is bounded, because `T` may be recursive. */
type PathsOf<T, Above extends unknown[] = []> = Above['length'] extends 4
  ? never
  : T extends FieldValue | readonly unknown[] | null | undefined
    ? never
    : { [Name in keyof T & string]-?: Name | `${Name}.${PathsOf<T[Name], [...Above, Name]>}` }[keyof T & string];

type ValueAt<T, Path> = unknown extends T
  ? unknown
  : T extends unknown
    ? Path extends `${infer First}.${infer Rest}`
      ? First extends keyof T
        ? ValueAt<T[First], Rest>
        : never
      : Path extends keyof T
        ? T[Path]
        : never
    : never;

export interface Field {
  readonly name: string;
  readonly path: readonly string[];
  /** The name in queries, which needs no quoting. */
  readonly alias: string;
  readonly type: FieldType;
  readonly isUnique: boolean;
}

/** The limit of an index. Published in `docs/reference/limits.md`. */
const MAX_FIELDS = 256;
/** The part of a view's prefix that its index's name shows. */
const MAX_SHOWN_PREFIX_LENGTH = 64;

/** The text of a date outside these years would not sort by its time. */
const isSortableDate = (value: unknown): boolean => types.isDate(value) && /^\d/.test(value.toJSON() ?? '');

export const FIELD_TYPES: Readonly<Record<FieldType, { readonly text: string; has(value: unknown): boolean }>> = {
  string: { text: 'a string', has: (value) => typeof value === 'string' },
  number: { text: 'a finite number', has: (value) => Number.isFinite(value) },
  boolean: { text: 'true or false', has: (value) => typeof value === 'boolean' },
  date: { text: 'a Date in the years 0 to 9999', has: isSortableDate },
  'string[]': {
    text: 'an array of strings',
    has: (value) => Array.isArray(value) && value.every((element) => typeof element === 'string'),
  },
};

export class Declaration {
  readonly prefix: string;
  /** Sorted by name, so that the order of a declaration does not change its index. */
  readonly fields: readonly Field[];
  readonly uniqueFields: readonly Field[];
  readonly indexName: string;
  /** The arguments of `FT.CREATE` that follow the name. */
  readonly definition: readonly Word[];

  /** Throws `invalid` unless `indexes` is a declaration. */
  constructor(prefix: string, indexes: unknown) {
    const names = isPlainObject(indexes) ? Object.keys(indexes).sort() : [];
    if (names.length === 0 || names.length > MAX_FIELDS) {
      const example = "{ age: 'number', email: { type: 'string', unique: true } }";
      throw new TorcError('invalid', `withIndexes takes an object of 1 to ${MAX_FIELDS} fields, such as ${example}`);
    }
    this.prefix = prefix;
    this.fields = names.map((name, at) => parseField(name, `f${at}`, (indexes as Record<string, unknown>)[name]));
    this.uniqueFields = this.fields.filter(({ isUnique }) => isUnique);
    const words = ['ON', 'JSONSTRING', 'PREFIX', '1', prefix, 'SCHEMA', ...this.fields.flatMap(definitionOf)];
    this.definition = words.map((word) => nameBytes('field', word));
    const shown = prefix.slice(0, MAX_SHOWN_PREFIX_LENGTH).replaceAll(/[^!-~]/g, '_');
    this.indexName = `view:${shown}#${digestOf(words)}`;
  }

  /** Throws `invalid` unless the field is declared. `place` names the argument for that error. */
  field(name: string, place: string): Field {
    const field = this.fields.find((candidate) => candidate.name === name);
    if (field !== undefined) return field;
    const names = this.fields.map((declared) => declared.name).join(', ');
    throw new TorcError(
      'invalid',
      `the field ${quotedName(name)} in ${place} has no index: the view declares ${names}`,
    );
  }
}

/** Returns the value of a field, or `undefined` if it is missing or `null`. A path never leads through an array. */
export function valueOf({ path }: Field, document: unknown): unknown {
  let value = document;
  for (const name of path) {
    if (typeof value !== 'object' || value === null || Array.isArray(value)) return undefined;
    // A schema may return an instance of a class, whose getters count as properties.
    const isBuiltIn = name in Object.prototype && !Object.hasOwn(value, name);
    value = isBuiltIn ? undefined : (value as Record<string, unknown>)[name];
  }
  return value ?? undefined;
}

/** Returns 128 bits of a hash, in hexadecimal. */
export function digestOf(parts: readonly unknown[]): string {
  return createHash('sha256').update(JSON.stringify(parts)).digest('hex').slice(0, 32);
}

/** Inherited properties, such as the getters of a class, would be ignored. The object may come from another realm. */
export function isPlainObject(value: unknown): value is Readonly<Record<string, unknown>> {
  if (Object.prototype.toString.call(value) !== '[object Object]') return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

/** The name may be data that was passed by mistake, so it is shortened. */
export function quotedName(name: string): string {
  return JSON.stringify(name.slice(0, 64));
}

function parseField(name: string, alias: string, index: unknown): Field {
  const subject = `the index of ${quotedName(name)}`;
  if (isPlainObject(index)) checkOptions(subject, index, { type: 'string', unique: 'boolean' });
  const { type, unique } = (isPlainObject(index) ? index : { type: index }) as { type?: FieldType; unique?: boolean };
  if (typeof type !== 'string' || !Object.hasOwn(FIELD_TYPES, type))
    throw new TorcError('invalid', `${subject} needs one of the types ${Object.keys(FIELD_TYPES).join(', ')}`);
  if (unique === true && type !== 'string' && type !== 'number')
    throw new TorcError('invalid', `${subject} cannot be unique: only a string or a number can`);
  const path = name.split('.');
  if (path.includes('')) throw new TorcError('invalid', `${subject} needs a property, or a path such as address.city`);
  return { name, path, alias, type, isUnique: unique === true };
}

/** A tag of a JSON document has no separator, so with these flags it is exactly its string. */
function definitionOf({ path, alias, type }: Field): string[] {
  const location = `$${path.map((name) => `[${JSON.stringify(name)}]`).join('')}`;
  const kind = type === 'number' ? ['NUMERIC'] : ['TAG', 'CASESENSITIVE', 'INDEXEMPTY'];
  const jsonType = type === 'string[]' ? 'STRINGS' : type.toUpperCase();
  return [location, 'AS', alias, ...kind, 'INDEXMISSING', 'JSONTYPE', jsonType];
}
