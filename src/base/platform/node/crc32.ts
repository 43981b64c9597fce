/** zlib's CRC-32, which uses the processor's vector instructions. It is a pure function, so every platform may call it. */
export { crc32 } from 'node:zlib';
