/** Writes several buffers, together where the platform can do that. */
import type { Connection, FileHandle } from './platform.js';

export function writeAll(connection: Connection, buffers: readonly Buffer[]): void {
  if (connection.writev !== undefined) connection.writev(buffers);
  else for (const bytes of buffers) connection.write(bytes);
}

export function writeAllSync(file: FileHandle, buffers: readonly Buffer[]): void {
  if (file.writevSync !== undefined) file.writevSync(buffers);
  else for (const bytes of buffers) file.writeSync(bytes);
}
