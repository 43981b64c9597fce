/** The positions of LRANGE and LTRIM in a list: negative ones count from the end, and the range ends with the list. */

export function rangeStart(start: number, length: number): number {
  return start < 0 ? Math.max(0, length + start) : start;
}

/** The last position that is included. The range is empty if it is before the start. */
export function rangeStop(stop: number, length: number): number {
  return Math.min(stop < 0 ? length + stop : stop, length - 1);
}
