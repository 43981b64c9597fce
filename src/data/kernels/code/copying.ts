import { copyVector, type Int } from './machine.js';

/** Copies whole vectors, so it overwrites up to 16 bytes after the target. The source lies elsewhere or a vector before it. @inline */
export function copy(from: Int, to: Int, length: Int): void {
  let done = 0;
  do {
    copyVector(from + done, to + done);
    done += 16;
  } while (done < length);
}
