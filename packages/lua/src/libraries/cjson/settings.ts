/** The settings of one `cjson` module, with Redis's defaults, and the value that stands for JSON's `null`. */
import { LuaTable } from '../../runtime/table.ts';
import { Userdata } from '../../runtime/values.ts';

export const JSON_NULL: Userdata = new Userdata('userdata: (nil)');

/** A table is encoded as an array, even if it is empty, if its metatable has this field. */
export const ARRAY_MARKER_METAFIELD = '__is_cjson_array';

/** The metatable of decoded arrays while `marksDecodedArrays` is on. */
export const ARRAY_METATABLE: LuaTable = new LuaTable();
ARRAY_METATABLE.set(ARRAY_MARKER_METAFIELD, true);
ARRAY_METATABLE.isReadOnly = true;

/** A setting that is switched with a boolean, or with one of these words. */
export type OnOffOrNullSetting = 'off' | 'on' | 'null';

export class Settings {
  /** Whether an excessively sparse array is encoded as an object, instead of raising an error. */
  convertsSparseArrays: OnOffOrNullSetting = 'off';
  /**
   * An array is too sparse if its largest index exceeds both `sparseSafeLength` and this ratio times its item count.
   */
  sparseRatio = 2;
  sparseSafeLength = 10;
  encodeMaxDepth = 1000;
  decodeMaxDepth = 1000;
  numberPrecision = 14;
  /** Accepted for compatibility. It has no effect. */
  keepsBuffer: OnOffOrNullSetting = 'on';
  encodesInvalidNumbers: OnOffOrNullSetting = 'off';
  decodesInvalidNumbers: OnOffOrNullSetting = 'on';
  marksDecodedArrays: OnOffOrNullSetting = 'off';
}
