/**
 * Two INFO sections for backups, shown only when requested by name. Together with ACL LIST they give the group's users and settings, so a
 * backup needs only permissions that the user default always has. They contain no secret and no user name.
 */
import type { Directive } from '../../base/config/directive.js';
import { DIRECTIVES } from '../../base/config/directives/index.js';
import { directiveNameOf } from '../../base/config/server-config.js';
import { DEFAULT_USER } from '../../engine/server/acl/acl.js';
import { INFO_ORDER } from '../../engine/server/info.js';
import type { Server } from '../../engine/server/server.js';
import {
  fingerprintOf,
  ORIGINS_SECTION,
  REVISION_SECTION,
  type AccessOrigins,
} from './acl-and-config-origins.js';
import { parseSubject, subjectOf, type Subject } from './config-changes.js';
import type { GroupSettings } from './group-settings.js';
import { isGroupWide } from './command-guards.js';
import { FENCE } from './unsafe-config-values.js';

export function addAccessSections(server: Server, values: GroupSettings): void {
  const add = (name: string, title: string, value: () => string): void =>
    server.info.add(INFO_ORDER.debug, {
      name,
      title,
      isDefault: false,
      inAll: false,
      write: (info) => info.field(name, value()),
    });
  add(REVISION_SECTION, 'Access revision', () => `${server.runId}-${values.revision}`);
  add(ORIGINS_SECTION, 'Access origins', () =>
    Buffer.from(JSON.stringify(originsOf(server, values))).toString('base64'),
  );
}

function originsOf({ platform }: Server, values: GroupSettings): AccessOrigins {
  const { horizon, list } = values.changes.all();
  const isChanged = (subject: Subject): boolean => (values.changes.get(subject)?.words ?? null) !== null;
  const lines = values.files.map(([subject]) => subject);
  const changes = list
    .map(({ subject }) => subject)
    .filter((subject) => parseSubject(subject).kind !== 'file');
  const users = [
    subjectOf('user', DEFAULT_USER),
    ...lines.filter((subject) => parseSubject(subject).kind === 'user'),
  ];
  const fingerprint = (subject: Subject): string => fingerprintOf(platform.hash, parseSubject(subject).name);
  return {
    // A nonzero horizon means that the tombstone of a deletion was purged.
    hasChanges: horizon > 0 || changes.length > 0,
    hasFile: lines.length > 0,
    fileUsers: users.filter((subject) => !isChanged(subject)).map(fingerprint),
    overriddenUsers: users.filter(isChanged).map(fingerprint),
    settings: [...new Set([...lines, ...changes.filter(isChanged)])].sort().flatMap((subject) => {
      const { kind, name } = parseSubject(subject);
      if (kind !== 'setting' || !isPortable(name)) return [];
      const [value] = values.read(subject);
      // A migration's fence is left out, because it must not stop the writes of a group that is restored from the backup.
      if (name === FENCE[0] && value === FENCE[1]) return [];
      return {
        name,
        value,
        isFromFile: !isChanged(subject),
        startValue: values.startupValues.get(subject)?.[0] ?? value,
      };
    }),
  };
}

function isPortable(text: string): boolean {
  const name = directiveNameOf(text);
  if (name === null || !isGroupWide(name)) return false;
  const directive: Directive<unknown> = DIRECTIVES[name];
  return directive.immutable !== true && directive.protected !== true && directive.sensitive !== true;
}
