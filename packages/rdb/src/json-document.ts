/** JSON documents, which Redis stores as values of the module type `ReJSON-RL`: one tagged string each. */
import { jsonOfCbor } from '@torc/json/cbor';
import { minify } from '@torc/json/minify';
import type { Steps } from '@torc/json/steps';
import type { DocumentEvent } from './events.ts';

/** The module type's ID with the encoding 3, which is text. Every release of the module since 2.0 reads it. */
export const JSON_TEXT_MODULE_ID = 0x45e25238df912c03n;

/** The ID with the encoding 4, which is CBOR. */
export const JSON_CBOR_MODULE_ID: bigint = JSON_TEXT_MODULE_ID + 1n;

/** Returns the canonical text, or throws a `JsonError`. Readers leave this to the caller, because they cannot pause. */
export function* canonicalTextOf({ bytes, isCbor }: DocumentEvent): Steps<Uint8Array> {
  return (yield* minify(isCbor ? yield* jsonOfCbor(bytes) : bytes)).bytes;
}
