/**
 * Node's tls module, loaded when the first TLS connection or certificate needs it. A process without TLS starts a
 * millisecond sooner and needs less memory.
 */
import { createRequire } from 'node:module';
import type * as tls from 'node:tls';

export type TlsLibrary = typeof tls;

let library: TlsLibrary | null = null;

export function tlsLibrary(): TlsLibrary {
  // Any absolute path serves to load a module of Node itself.
  library ??= createRequire(process.execPath)('node:tls') as TlsLibrary;
  return library;
}
