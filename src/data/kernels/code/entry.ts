/** The kernels that other code may call. */
export { combineBits, countOnes } from './bitmaps.js';
export { encodeNamed, encodeRun, findRepeated, packNamed, packRun, widthOfIntset } from './collections.js';
export { copy } from './copying.js';
export { extendCrc64 } from './crc64.js';
export { foldForCrc } from './folding.js';
export { encodeTimed, packTimed } from './timed-hashes.js';
export { listElements } from './listpack-reading.js';
export { compressLzf, expandLzf } from './lzf.js';
export { mergeRegisters } from './registers.js';
export { encodeScored, packScored } from './sorted-sets.js';
export { encodeNode, naturalAt, packNode } from './streams.js';
