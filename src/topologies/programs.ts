/** The programs of a topology: this package's, the stock ones, or any compatible others. */
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

/**
 * - `vedette`: this package's executables.
 * - `stock`: `redis-server` and `redis-sentinel` from the path.
 * - paths of other programs, such as Valkey or another version of Redis.
 */
export type Engine = 'vedette' | 'stock' | { readonly server: string; readonly sentinel: string };

export type MemberRole = 'server' | 'sentinel';

/** The executable for a role. Its only argument is the configuration file. */
export function programOf(engine: Engine, role: MemberRole): string {
  if (engine === 'vedette') return executablePath(`vedette-${role}`);
  if (engine === 'stock') return `redis-${role}`;
  return engine[role];
}

export function nameOfEngine(engine: Engine): string {
  return typeof engine === 'string' ? engine : engine.server;
}

/**
 * The path of an executable of this package. The sources and the build have the same depth, so the relative path is
 * the same. A user's bundle may have no URL. It can run embedded members, which need only the name.
 */
export function executablePath(name: string): string {
  const url = import.meta.url as string | undefined;
  // Bundlers would take `new URL(path, import.meta.url)` for a file to copy.
  return url === undefined ? name : join(dirname(fileURLToPath(url)), '..', '..', 'bin', name);
}
