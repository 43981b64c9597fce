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
}
