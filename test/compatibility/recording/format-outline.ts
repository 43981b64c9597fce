/**
 * Outlines the format of recorded files without their data: the names of the files, the fields and versions in JSON, the directives
 * of a configuration, the header of a snapshot, and the annotations of a log. It does not see a change inside a binary record.
 */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';

/** Ids, times, addresses and counters differ between two recordings. */
const masked = (text: string): string => text.replaceAll(/[\da-f]{8,}|\d+/g, '#');

/** One line for each trait of the files at a path. */
export function outlineOf(path: string): string[] {
  if (statSync(path).isDirectory()) return readdirSync(path).flatMap((name) => outlineOf(join(path, name)));
  const name = masked(basename(path));
  return ['', ...traitsOf(name, readFileSync(path, 'latin1'))].map((trait) => `${name} ${trait}`.trim());
}

function traitsOf(name: string, text: string): string[] {
  const all = (pattern: RegExp): string[] => text.match(pattern) ?? [];
  // A file of JSON has one indented value, or one value in each line. In a segment, the stream follows the first line.
  if (name.endsWith('.json')) return text.split(/\n(?=\{)/).flatMap((part) => fieldsOf(JSON.parse(part)));
  if (/\.(segment|watermark)$/.test(name))
    return all(/^\{.*\}/).flatMap((line) => fieldsOf(JSON.parse(line)));
  if (name.endsWith('.rdb'))
    return [text.slice(0, 'REDIS0000'.length), ...all(/(?<=\xfa[^])[a-z]+-[a-z-]+/g)];
  if (name.endsWith('.aof')) return all(/^#[A-Z-]+/gm);
  if (name.endsWith('.manifest')) return all(/^.+/gm).map(masked);
  if (name === 'nodes.conf') return all(/\b[a-z-]+(?==)|(?<= )[a-z]+[A-Z]\w+/g);
  return name.endsWith('.conf') ? all(/^(sentinel )?[a-z-]+/gm) : [];
}

function fieldsOf(value: unknown, path = ''): string[] {
  if (Array.isArray(value)) return value.flatMap((element) => fieldsOf(element, `${path}[]`));
  if (typeof value !== 'object' || value === null)
    return /^\.(format|version)$/.test(path) ? [`${path}=${String(value)}`] : [path];
  return Object.entries(value).flatMap(([key, field]) => fieldsOf(field, `${path}.${masked(key)}`));
}
