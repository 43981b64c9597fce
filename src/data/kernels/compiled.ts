/** The kernels as a module of WebAssembly, in Base64. The build replaces this file (scripts/build/kernels.ts). */
export const COMPILED_KERNELS = null as string | null;
