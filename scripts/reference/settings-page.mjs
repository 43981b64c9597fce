/** Makes docs/settings.md from the names in the code and their lines. */
import { readFileSync } from 'node:fs';
import { LINES } from './lines.mjs';
import { defaultOf, documentedCodes } from './names.mjs';

const STOCK_NAMES = new Set(
  readFileSync(new URL('stock-names.txt', import.meta.url), 'utf8')
    .replace(/^#.*$/gm, '')
    .split(/\s+/),
);
const ERROR_CLASSES = [
  ['ClientError', 'client/errors.ts'],
  ['ProxyError', 'proxy/errors.ts'],
  ['LabError', 'topologies/errors.ts'],
];

/** Describes each of Vedette's own names that has no line, and each line whose name is not in the code. */
export function mismatchesOf(names) {
  return Object.entries(LINES).flatMap(([kind, lines]) => {
    const described = Object.keys(lines).flatMap((key) => key.split(' '));
    const missing = names[kind].filter((name) => !described.includes(name) && !STOCK_NAMES.has(name));
    const stale = described.filter((name) => !names[kind].includes(name));
    return [
      ...missing.map(
        (name) =>
          `${name} needs a line under ${kind} in scripts/reference/lines.mjs, or belongs in stock-names.txt`,
      ),
      ...stale.map((name) => `${name} has a line under ${kind}, but is not in the code`),
    ];
  });
}

function table(titles, rows) {
  const row = (cells) => `| ${cells.join(' | ')} |`;
  const code = (key) => key.replaceAll(/\S+/g, '`$&`').replaceAll(' ', ', ');
  const body = rows.map(([key, ...cells]) => row([code(key), ...cells.flat()]));
  return [row(titles), `${'|---'.repeat(titles.length)}|`, ...body].join('\n');
}

export function settingsPage() {
  const directives = Object.entries(LINES.directives).map(([name, line]) => [
    name,
    defaultOf(name) || 'none',
    line,
  ]);
  const errorTables = ERROR_CLASSES.map(([name, file]) =>
    table([`\`${name}\``, 'cause'], documentedCodes(file, `${name}Code`)),
  );
  return `<!-- \`npm run docs\` writes this page from scripts/reference/. -->

# Settings, errors, events and INFO fields

This page lists Vedette's additions to Redis and Valkey. The samples in [conf/](../conf/) also describe the common directives.

## Directives

${table(['servers', 'default', 'meaning'], directives)}

Sentinels take these as \`sentinel NAME mymaster VALUE\` or \`SENTINEL SET mymaster NAME VALUE\`. They are off by default.

${table(['sentinels', 'meaning'], Object.entries(LINES.sentinelSettings))}

## Errors

${table(['reply', 'executed?', 'cause'], Object.entries(LINES.errors))}

The errors that the package throws have a \`code\`. \`LabError\` comes from topologies.

${errorTables.join('\n\n')}

## Events

Sentinels publish each event on the channel of its name. Cluster nodes publish [Sentinel's events](cluster.md#follow-failovers) too,
and all steps on the channel \`__vedette__:failover\`, which alone has those marked "cluster".

${table(['event', 'meaning'], Object.entries(LINES.events))}

## INFO fields

${table(['field', 'meaning'], Object.entries(LINES.fields))}
`;
}
