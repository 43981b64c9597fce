/** Makes docs/reference/settings.md from the names in the code and their lines. */
import { readFileSync } from 'node:fs';
import type { DirectiveName } from '#built/base/config/directives/index.js';
import { INTERNAL_NAMES, LINES, type NameKind } from './lines.ts';
import { code, GENERATED, table as markdownTable } from './markdown.ts';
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

/** The first cell of each row lists names. */
function table(
  titles: readonly string[],
  rows: readonly (readonly [string, ...(string | string[])[]])[],
): string {
  return markdownTable(
    titles,
    rows.map(([key, ...cells]) => [key.split(' ').map(code).join(', ')].concat(cells.flat())),
  );
}

/** The directives that the members depend on, in one row for each way to change them. */
function memberDirectivesTable(): string {
  const directives = directivesOf('member');
  const ways = [...new Set(directives.map(({ way }) => way!))].sort();
  const namesOf = (way: string): string[] =>
    directives.filter((each) => each.way === way).map(({ name }) => name);
  const rows = ways.map((way) => [namesOf(way).join(' '), way.includes('`') ? way : `\`${way}\``] as const);
  return table(['of the members', 'see'], rows);
}

export function settingsPage(): string {
  const directives = Object.entries(LINES.directives).map(
    ([name, line]) => [name, defaultOf(name as DirectiveName) || 'none', line] as const,
  );
  const ofMachine = directivesOf('machine').map(({ name }) => `\`${name}\``);
  const errorTables = ERROR_CLASSES.map(([name, file]) =>
    table([`\`${name}\``, 'cause'], documentedCodes(file, `${name}Code`)),
  );
  return `${GENERATED}

# Settings, errors, events and INFO fields

This page lists Vedette's additions to Redis and Valkey. The samples in [conf/](../../conf) also describe the common directives.
A directive, error or INFO field that is neither here nor in their manuals is internal, and may change in any release.

## Directives

${table(['servers', 'default', 'meaning'], directives)}

Sentinels take these as \`sentinel NAME mymaster VALUE\` or \`SENTINEL SET mymaster NAME VALUE\`. They are off by default.

${table(['sentinels', 'meaning'], Object.entries(LINES.sentinelSettings))}

### Directives in a group

Under \`vedette serve\` each directive, including Redis's, has one of three owners:

| owner | \`CONFIG SET\` | directives |
|---|---|---|
| the group | [changes it at all members](member.md#users-and-settings), persistently, unless the value is [harmful](member.md#refused-commands) | all that this section does not name |
| one machine | changes it at one server, until that server restarts | ${ofMachine.join(', ')} |
| the members | refuses another value | those of the next table |

${memberDirectivesTable()}

## Errors

${table(['reply', 'executed?', 'cause'], Object.entries(LINES.errors))}

The errors that the package throws have a \`code\`. \`LabError\` comes from topologies.

${errorTables.join('\n\n')}

## Events

Sentinels publish each event on the channel of its name. Cluster nodes publish [Sentinel's events](../cluster.md#follow-failovers) too,
and all steps on the channel \`__vedette__:failover\`, which alone has those marked "cluster".

${table(['event', 'meaning'], Object.entries(LINES.events))}

## INFO fields

${table(['field', 'meaning'], Object.entries(LINES.fields))}
`;
}
