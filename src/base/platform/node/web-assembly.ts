/** Starts a module of WebAssembly. Its functions are pure, so every platform may call them. */
import { readFileSync } from 'node:fs';

const PAGE_BYTES = 64 * 1024;

/** The part of the global that is used. Node's types lack it, and `--jitless` removes it. */
declare const WebAssembly:
  | {
      readonly Memory: new (pages: { initial: number; maximum: number }) => { readonly buffer: ArrayBuffer };
      readonly Module: new (code: Uint8Array) => object;
      readonly Instance: new (module: object, imports: object) => { readonly exports: object };
      validate(code: Uint8Array): boolean;
    }
  | undefined;

export interface Instance {
  readonly functions: object;
  readonly memory: ArrayBuffer;
}

/**
 * Returns null if the runtime or the processor lacks a feature, or if the address space is short.
 * @param host the functions that the module imports
 */
export function instantiate(base64: string, memoryBytes: number, host: object): Instance | null {
  if (typeof WebAssembly === 'undefined' || isAddressSpaceLimited()) return null;
  const code = Buffer.from(base64, 'base64');
  if (!WebAssembly.validate(code)) return null;
  const pages = Math.ceil(memoryBytes / PAGE_BYTES);
  try {
    const memory = new WebAssembly.Memory({ initial: pages, maximum: pages });
    const { exports } = new WebAssembly.Instance(new WebAssembly.Module(code), { env: { memory }, host });
    return { functions: exports, memory: memory.buffer };
  } catch (error) {
    if ((error as Error).name === 'RangeError') return null;
    throw error;
  }
}

/** V8 reserves 10 GB of address space for each WebAssembly memory. Under `ulimit -v` that space would be missing for the data. */
function isAddressSpaceLimited(): boolean {
  try {
    return /^Max address space +\d/m.test(readFileSync('/proc/self/limits', 'latin1'));
  } catch {
    // Only Linux has this file.
    return false;
  }
}
