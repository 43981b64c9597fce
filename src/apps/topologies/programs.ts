/** The executables of a topology: this package's, those of Redis or Valkey, or any compatible ones. */
import { join } from 'node:path';
import { packageRoot } from '../../base/package-files.js';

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

/** The path of an executable of this package. An application's bundle can run embedded members, which need only the name. */
export function executablePath(name: string): string {
  const root = packageRoot();
  return root === null ? name : join(root, 'bin', name);
}
