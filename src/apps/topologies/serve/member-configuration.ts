/** Adapts the user's configuration file for members of `vedette serve`. Pure. */
import { RESERVED_DIRECTIVES } from '../../../base/config/scopes.js';
import { textOfLines, type ImportedConfiguration } from '../imported/imported-configuration.js';
import { CONTROL_USER, type LineArgs } from '../imported/imported-logins.js';
import type { ServeGroupSettings } from './serve-group-topology.js';

/** The part of the user's file that members accept. They manage replication, persistence and the default user themselves. */
export function memberConfiguration(imported: ImportedConfiguration | null): Pick<
  ServeGroupSettings,
  'access' | 'sources' | 'directives'
> & {
  /** The names of the lines that are left out. */
  readonly managed: readonly string[];
} {
  if (imported === null) return { managed: [] };
  const isManaged = ([name, user]: LineArgs): boolean =>
    name in RESERVED_DIRECTIVES ||
    name === 'rename-command' ||
    // An imported configuration must not weaken the members' fsync policy, just as a migration does not.
    name.includes('appendfsync') ||
    (name === 'user' && /^(default$|vedette-)/.test(user));
  const { server: password } = imported.access.passwords;
  const managed = imported.serverLines
    .filter((args) => isManaged(args) && args[0] !== 'requirepass' && args[1] !== CONTROL_USER)
    .map(([name, user]) => (name === 'user' ? `user ${user}` : name));
  return {
    access: { control: { password }, passwords: { server: password, sentinel: password } },
    sources: imported.sources,
    directives: textOfLines(imported.serverLines.filter((args) => !isManaged(args))),
    managed: [...new Set(managed)],
  };
}
