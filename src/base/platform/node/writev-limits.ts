/** The limits of `writev`, and the buffers that remain after a partial write. */

/** Node counts the written bytes in 31 bits. */
const MAX_GATHERED_BYTES = 1024 * 1024 * 1024;

export function mayGather(buffers: readonly Buffer[]): boolean {
  return buffers.length > 1 && buffers.reduce((sum, { length }) => sum + length, 0) <= MAX_GATHERED_BYTES;
}

export function unwrittenOf(buffers: readonly Buffer[], writtenBytes: number): Buffer[] {
  let first = 0;
  let start = writtenBytes;
  while (first < buffers.length && start >= buffers[first].length) start -= buffers[first++].length;
  const rest = buffers.slice(first);
  if (start > 0) rest[0] = rest[0].subarray(start);
  return rest;
}
