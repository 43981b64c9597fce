/** Fits imported lines to an engine. Redis and Valkey refuse to start with a directive of another server or a later version. */
import { directiveNameOf } from '../../../base/config/server-config.js';
import type { Platform } from '../../../base/platform/platform.js';
import { MemberPool } from '../member-pool.js';
import { nameOfEngine, type Engine } from '../programs.js';
import type { LineArgs } from './imported-logins.js';
import { VEDETTE_MASTER_SETTINGS } from './allowed-directives.js';
import type { ImportedConfiguration } from './imported-configuration.js';

/** Returns the configuration without the lines that the engine does not know, and with a note that names them. */
export async function adaptToEngine(
  platform: Platform,
  engine: Engine,
  imported: ImportedConfiguration,
): Promise<ImportedConfiguration> {
  if (engine === 'vedette') return imported;
  const all = [...imported.serverLines, ...imported.sentinelLines];
  const names = new Set(all.map(([name]) => name).filter((name) => directiveNameOf(name) !== null));
  const unknown = await unknownDirectives(platform, engine, [...names]);
  for (const [name, setting] of all)
    if (name === 'sentinel' && VEDETTE_MASTER_SETTINGS.includes(setting)) unknown.add(setting);
  if (unknown.size === 0) return imported;
  const isKnown = ([name, setting]: LineArgs): boolean => !unknown.has(name === 'sentinel' ? setting : name);
  return {
    ...imported,
    serverLines: imported.serverLines.filter(isKnown),
    sentinelLines: imported.sentinelLines.filter(isKnown),
    notes: [
      ...imported.notes,
      `Left out, because ${nameOfEngine(engine)} does not know them: ${[...unknown].join(', ')}.`,
    ],
  };
}

/** Finds the directives that an engine does not know, by querying a server started without the user's lines. */
async function unknownDirectives(
  platform: Platform,
  engine: Engine,
  names: readonly string[],
): Promise<Set<string>> {
  const pool = new MemberPool(platform);
  try {
    const server = await pool.start(engine);
    const replies = await Promise.all(names.map((name) => server.call('CONFIG', 'GET', name)));
    return new Set(names.filter((_, index) => Array.isArray(replies[index]) && replies[index].length === 0));
  } finally {
    await pool.close();
  }
}
