/**
 * Finds a script that was used before by the bytes of an argument: its source or its SHA-1. A hit needs no string and no
 * SHA-1. Each slot holds one script, so a miss does not mean that the script is unknown.
 */
import { equalBytes, viewOf } from '../../base/resp/buffer-operations.js';
import type { Request } from '../../base/resp/request.js';

const SLOT_BITS = 10;
/** The hash of a long source reads this many words, at equal distances. */
const SAMPLED_WORDS = 64;
const GOLDEN_RATIO = 0x9e3779b1;

interface Entry<Script> {
  readonly bytes: Buffer;
  readonly script: Script;
}

export class ScriptLookupCache<Script> {
  private readonly entries = new Map<number, Entry<Script>>();

  find(request: Request, index: number): Script | undefined {
    const entry = this.entries.get(slotOf(request, index));
    const length = request.lengthOf(index);
    if (entry === undefined || entry.bytes.length !== length) return undefined;
    return equalBytes(request.buffer, request.startOf(index), entry.bytes, 0, length)
      ? entry.script
      : undefined;
  }

  add(request: Request, index: number, script: Script): void {
    const bytes = Buffer.from(request.buffer.subarray(request.startOf(index), request.endOf(index)));
    this.entries.set(slotOf(request, index), { bytes, script });
  }

  clear(): void {
    this.entries.clear();
  }
}

function slotOf(request: Request, index: number): number {
  const view = viewOf(request.buffer);
  const length = request.lengthOf(index);
  const step = Math.max(4, Math.floor(length / SAMPLED_WORDS));
  const end = request.endOf(index);
  let hash = Math.imul(length, GOLDEN_RATIO);
  for (let at = request.startOf(index); at + 4 <= end; at += step) {
    hash = Math.imul(hash ^ (hash >>> 15) ^ view.getInt32(at, true), GOLDEN_RATIO);
  }
  return hash >>> (32 - SLOT_BITS);
}
