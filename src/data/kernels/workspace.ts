/**
 * Kernels are the inner loops of the RDB format, of bitmaps and of HyperLogLogs. code/ has them in the part of TypeScript that
 * AssemblyScript compiles too. They run as WebAssembly, which needs no warm-up and has vectors. Where that is not possible, the
 * same source runs as JavaScript, with the same results.
 *
 * Kernels take positions in the {@link workspace}. All servers of a thread share it, so nothing stays there between turns.
 */
import { instantiate } from '../../base/platform/node/web-assembly.js';
import { copyBytes, viewOf, withView } from '../../base/resp/buffer-operations.js';
import { doubleIn, writeDouble } from '../../base/resp/in-buffer-numbers.js';
import { MAX_STRING, PAYLOAD, STAGE, STAGE_BYTES, WORKSPACE_BYTES, type Word } from './code/areas.js';
import * as portable from './code/entry.js';
import { memory } from './code/machine.js';
import { COMPILED_KERNELS } from './compiled.js';

export type Kernels = typeof portable;

const host = {
  parseDouble: (start: number, end: number): number => doubleIn(workspace, start, end),
  formatDouble: (to: number, value: number): number => writeDouble(workspace, to, value),
};
const compiled = COMPILED_KERNELS === null ? null : instantiate(COMPILED_KERNELS, WORKSPACE_BYTES, host);

export const kernels: Kernels = compiled === null ? portable : (compiled.functions as Kernels);
export const workspace: Buffer = compiled === null ? memory : withView(Buffer.from(compiled.memory));
/** A part of the workspace as a buffer of its own. */
export const payloadRoom = withView(workspace.subarray(PAYLOAD, PAYLOAD + MAX_STRING));
const view = viewOf(workspace);

/** The position of some bytes in the workspace. Bytes from elsewhere are copied in, and stay there until the next call. */
export function staged(bytes: Buffer, start: number, length: number): number {
  if (bytes === workspace) return start;
  if (bytes === payloadRoom) return PAYLOAD + start;
  if (length > STAGE_BYTES) throw new Error('kernels: the bytes do not fit on the stage');
  copyBytes(bytes, start, workspace, STAGE, length);
  return STAGE;
}

/** @param index for the second word of a pair */
export function wordOf(word: Word, index = 0): number {
  return view.getInt32(word + 4 * index, true);
}

export function setWordOf(word: Word, index: number, value: number): void {
  view.setInt32(word + 4 * index, value, true);
}
