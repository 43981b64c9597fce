/**
 * Estimates of the memory that V8 uses for strings and objects on a 64-bit build. The values compute their
 * sizes from them for `maxmemory`, INFO and MEMORY USAGE; nothing is measured at run time.
 */

/** A reference in an array or object. */
export const REFERENCE_BYTES = 8;
/** An object without fields, or an array without its elements. */
export const OBJECT_BYTES = 24;
/** The header of an array's elements, without the references. */
export const ELEMENTS_BYTES = 16;
/** A boxed double. */
export const DOUBLE_BYTES = 16;

/** A latin1 string: a header and one byte per character, rounded up to eight bytes. */
export function stringMemory(text: string): number {
  return (text.length + 23) & ~7;
}
