/** zlib's CRC-32, which uses the processor's vector instructions. It is a pure function, so every platform may call it. */
import zlib from 'node:zlib';

/** Undefined before Node 20.15. */
export const { crc32 } = zlib as Partial<typeof zlib>;
