/** Validates the JSON documents of a source, and gives them the text that the target will return. */
import { JsonError } from '@torc/json/limits';
import { finish } from '@torc/json/steps';
import type { DocumentEvent } from '@torc/rdb/events';
import { canonicalTextOf } from '@torc/rdb/json-document';

/** A string result is a noun phrase for a document that Torc cannot store. */
export function withCanonicalText(event: DocumentEvent): DocumentEvent | string {
  try {
    return { kind: 'document', bytes: finish(canonicalTextOf(event)), isCbor: false };
  } catch (error) {
    if (!(error instanceof JsonError)) throw error;
    return `a JSON document that cannot be stored (${error.message})`;
  }
}
