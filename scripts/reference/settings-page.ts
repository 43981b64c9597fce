/** Makes docs/reference/settings.md from the names in the code and their lines. */
import { readFileSync } from 'node:fs';
import type { DirectiveName } from '#built/base/config/directives/index.js';
import type { Scope } from '#built/base/config/scopes.js';
import { INTERNAL_NAMES, LINES, type NameKind } from './lines.ts';
import { code, codeList, definitions, GENERATED } from './markdown.ts';
import { defaultOf, directivesOf, documentedCodes } from './names.ts';

const STOCK_NAMES = new Set(
  readFileSync(new URL('stock-names.txt', import.meta.url), 'utf8')
    .replace(/^#.*$/gm, '')
    .split(/\s+/),
);
const ERROR_CLASSES = [
  ['ClientError', 'client/errors.ts'],
  ['ProxyError', 'proxy/errors.ts'],
  ['LabError', 'apps/topologies/errors.ts'],
];

/** Describes each of Vedette's own names that has no line, and each line whose name is not in the code. */
export function mismatchesOf(names: Readonly<Record<NameKind, readonly string[]>>): string[] {
  return (Object.keys(LINES) as NameKind[]).flatMap((kind) => {
    const described = [...Object.keys(LINES[kind]), ...(INTERNAL_NAMES[kind] ?? [])].flatMap((key) =>
      key.split(' '),
    );
    const missing = names[kind].filter((name) => !described.includes(name) && !STOCK_NAMES.has(name));
    const stale = described.filter((name) => !names[kind].includes(name));
    return [
      ...missing.map(
        (name) =>
          `${name} needs a line under ${kind} in scripts/reference/lines.ts, or belongs in stock-names.txt`,
      ),
      ...stale.map((name) => `${name} has a line under ${kind}, but is not in the code`),
    ];
  });
}

/** Each key lists names. */
function list(lines: readonly (readonly [names: string, line: string])[]): string {
  return definitions(lines.map(([names, line]) => [codeList(names), line]));
}

const namesOf = (scope: Scope): string => directivesOf(scope).map(code).join(', ');

export function settingsPage(): string {
  const directives = Object.entries(LINES.directives).map(
    ([name, line]) => [`${code(name)} (${defaultOf(name as DirectiveName) || 'none'})`, line] as const,
  );
  const replies = Object.entries(LINES.errors).map(
    ([name, [outcome, cause]]) => [`${code(name)} (${outcome})`, cause] as const,
  );
  const classes = ERROR_CLASSES.map(
    ([name, file]) => [name, documentedCodes(file, `${name}Code`).map(code).join(', ')] as const,
  );
  return `${GENERATED}

# Settings, errors, events and INFO fields

This page lists Vedette's additions to Redis and Valkey. The samples in [conf/](../../conf) also describe the common directives.
A directive, error or INFO field that is neither here nor in their manuals is internal, and may change in any release.

## Directives

The defaults are in parentheses.

${definitions(directives)}

Sentinels take these as \`sentinel NAME mymaster VALUE\` or \`SENTINEL SET mymaster NAME VALUE\`. They are [off by default](guards.md#optional-settings).

${list(Object.entries(LINES.sentinelSettings))}

### Directives in a group

Under \`vedette serve\`, \`CONFIG SET\` changes a directive at all members, persistently. It refuses harmful values, and there are two exceptions.

These change at only one server, until it restarts: ${namesOf('machine')}.

The members manage these, so the error of \`CONFIG SET\` names the flag or file to use instead: ${namesOf('member')}.

## Errors

The parentheses say whether the command has taken effect.

${definitions(replies)}

The errors that the package throws have a \`code\`, which their types explain. \`LabError\` comes from topologies.

${list(classes)}

## Events

Sentinels publish each event on the channel of its name. Cluster nodes publish Sentinel's events too,
and all steps on the channel \`__vedette__:failover\`, which alone has those marked "cluster".

${list(Object.entries(LINES.events))}

## INFO fields

${list(Object.entries(LINES.fields))}
`;
}
