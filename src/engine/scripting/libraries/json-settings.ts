/** The settings of `cjson` that scripts can change. */

export interface JsonSettings {
  /** Whether a sparse array is encoded as an object instead of causing an error. */
  convertsSparse: boolean;
  /** An array is sparse if its highest index is above {@link sparseSafe} and above this ratio times its element count. */
  sparseRatio: number;
  sparseSafe: number;
  encodeMaxDepth: number;
  decodeMaxDepth: number;
  numberPrecision: number;
  keepsBuffer: boolean;
  encodesInvalidNumbers: boolean | 'null';
  decodesInvalidNumbers: boolean;
  /** Whether a decoded array gets a metatable with {@link ARRAY_MARK}. */
  marksArrays: boolean;
}

/** A table whose metatable has this field is encoded as an array, even if it is empty. */
export const ARRAY_MARK = '__is_cjson_array';
