/** The two shapes that most collections have in a snapshot. */
import type { PackedElement } from '../rdb/compact-encodings.js';
import { corrupt } from '../rdb/errors.js';
import type { RdbInput } from '../rdb/input.js';
import type { LoadStep } from './value-type.js';

/** A count and that many pieces. @param readHead reads what stands before the pieces, and returns their number */
export function counted(
  readPiece: (input: RdbInput) => void,
  readHead = (input: RdbInput): number => input.lengthOf(),
): LoadStep {
  let remaining = -1;
  return (input) => {
    if (remaining === -1) remaining = readHead(input);
    else {
      readPiece(input);
      remaining--;
    }
    return remaining === 0;
  };
}

/**
 * One string in a compact encoding of Redis, such as a listpack.
 * @param name the name of the form in errors, for example `Hash listpack`
 * @param stride the number of elements for each item
 * @param add adds the item that begins at an index, and returns false if it exists already
 */
export function compact(
  read: (blob: Buffer, name: string) => readonly PackedElement[],
  name: string,
  stride: number,
  add: (elements: readonly PackedElement[], index: number) => boolean,
): LoadStep {
  return (input) => {
    const elements = read(input.blob(), name);
    if (elements.length % stride !== 0) corrupt(`${name} with an incomplete item`);
    for (let i = 0; i < elements.length; i += stride) {
      if (add(elements, i)) continue;
      const form = name.slice(name.lastIndexOf(' ') + 1).toLowerCase();
      corrupt(`${name} integrity check failed: ${form} with dup elements`);
    }
    return true;
  };
}
