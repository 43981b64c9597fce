/**
 * Makes misuse of the byte store fail immediately, for tests and the simulator. Freed memory is filled with a pattern, so data read from it
 * are never right. A freed block or record throws when it is used or freed again.
 */
import { revokeView, viewOf } from '../../../base/resp/buffer-operations.js';

export const FREED_BYTE = 0xdb;
/** Larger new blocks are not filled with the pattern, because most of their pages are never used. */
const MAX_FILLED_BYTES = 128 * 1024;

/** Tables that are made while this is set have checked records. */
export const storeChecks = { areOn: false };

export class StaleHandle extends Error {
  override readonly name = 'StaleHandle';
}

const FREED_VIEW = new Proxy(new DataView(new ArrayBuffer(0)), {
  get() {
    throw new StaleHandle('a block is used after it was freed');
  },
});

/** Fills a new block with a pattern, because its content is undefined and no owner may rely on zeros. */
export function poisonNew(block: Buffer): void {
  if (block.length <= MAX_FILLED_BYTES) block.fill(FREED_BYTE);
}

/** Poisons a freed block. Its Buffer object must not serve as a block again. */
export function poisonFreed(block: Buffer): void {
  if (viewOf(block) === FREED_VIEW) throw new StaleHandle('a block is freed twice');
  block.fill(FREED_BYTE);
  revokeView(block, FREED_VIEW);
}
