/**
 * Finds the names that the code defines: directives in their tables; error codes, events and INFO fields in the source text,
 * because they have no table. Needs the build.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { DIRECTIVES, type DirectiveName } from '#built/base/config/directives/index.js';
import { scopeOf, type Scope } from '#built/base/config/scopes.js';
import type { NameKind } from './lines.ts';
import { MASTER_SETTINGS } from '#built/sentinel/configuration/master-settings.js';

const SOURCE = fileURLToPath(new URL('../../src', import.meta.url));
const COMMENT = /^\s*(\/\*|\*|\/\/).*$/gm;
/** The directories whose code answers no client. */
const OUTSIDE = /^(apps|base\/platform|client|operations\/(check|dashboard|monitoring))\//;

const PUBLIC_DIRECTIVES = (Object.keys(DIRECTIVES) as DirectiveName[]).filter(
  (name) => DIRECTIVES[name].isInternal !== true,
);

/** The text of each source file, without comments. */
export function sourceTexts(isSearched: (file: string) => boolean = () => true): string[] {
  return readdirSync(SOURCE, { recursive: true, encoding: 'utf8' })
    .map((file) => file.replaceAll(sep, '/'))
    .filter((file) => file.endsWith('.ts') && isSearched(file))
    .map((file) => readFileSync(join(SOURCE, file), 'utf8').replace(COMMENT, ''));
}

function namesIn(isSearched: (file: string) => boolean, pattern: RegExp): string[] {
  const names = sourceTexts(isSearched)
    .flatMap((text) => [...text.matchAll(pattern)])
    .map(([, name]) => name);
  return [...new Set(names)].sort();
}

/** The names by kind, those of Redis 7.2 included. A name with a variable end has `*` in its place. */
export function namesInCode(): Record<NameKind, string[]> {
  const answers = (file: string): boolean => !OUTSIDE.test(file);
  const publishes = (file: string): boolean => /^(cluster|failover|sentinel)\//.test(file);
  return {
    // The table itself marks the directives of newer stock servers.
    directives: PUBLIC_DIRECTIVES.filter((name) => DIRECTIVES[name].isRecent !== true),
    sentinelSettings: MASTER_SETTINGS.map(({ name }) => name),
    errors: namesIn(answers, /[`'"]-?([A-Z]{4,}) [A-Za-z$]/g),
    events: namesIn(publishes, /[`']([+-][a-z]+(?:-[a-z]+)*)[`' ]/g),
    fields: namesIn(answers, /\.field\(\s*[`']([a-z_\d]+\$?)/g).map((name) => name.replace('$', '*')),
  };
}

/** The default of a directive, as CONFIG GET shows it. */
export function defaultOf(name: DirectiveName): string {
  const { type, defaultValue } = DIRECTIVES[name];
  return type.format(defaultValue as never);
}

/** The directives of a scope under `vedette serve`. */
export function directivesOf(scope: Scope): string[] {
  return PUBLIC_DIRECTIVES.filter((name) => scopeOf(name) === scope).sort();
}

/**
 * The members of the union `type` of error codes.
 * @throws Error if the comment of the union lacks a line for one
 */
export function documentedCodes(file: string, type: string): string[] {
  const text = readFileSync(join(SOURCE, file), 'utf8');
  const [, union] = new RegExp(`export type ${type} =([^;]+);`).exec(text)!;
  return [...union.matchAll(/'(\w+)'/g)].map(([, code]) => {
    if (!text.includes(` * - \`${code}\`: `))
      throw new Error(`The comment of ${type} in src/${file} lacks a line for ${code}`);
    return code;
  });
}
