/**
 * Finds the anchors of Markdown pages. As a program it prints those of the manual, one page to a line:
 *
 *   node scripts/reference/anchors.mjs [CHECKOUT]
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join, sep } from 'node:path';
import { fileURLToPath } from 'node:url';

const KEPT_ANCHOR = /<a id="([\w-]+)"><\/a>/g;

function keptAnchorsIn(text) {
  return [...text.matchAll(KEPT_ANCHOR)].map(([, anchor]) => anchor);
}

export function headingsIn(text) {
  const prose = text.replaceAll(/^ *```.*?^ *```$/gms, (block) => ' '.repeat(block.length));
  const counts = new Map();
  const headings = prose.matchAll(/^(?:((?:<a id="[\w-]+"><\/a>)+)\n\n)?(#+) +(.*)$/gm);
  return [...headings].map(({ 1: kept = '', 2: marks, 3: title, index }) => {
    const name = title
      .replaceAll(/\]\([^)]*\)/g, '')
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N} _-]/gu, '')
      .replaceAll(' ', '-');
    const earlier = counts.get(name) ?? 0;
    counts.set(name, earlier + 1);
    const anchor = earlier === 0 ? name : `${name}-${earlier}`;
    return { level: marks.length, anchor, formerAnchors: keptAnchorsIn(kept), offset: index };
  });
}

export function anchorsIn(text) {
  const prose = text.replaceAll(/`[^`\n]*`/g, '');
  return [...headingsIn(text).map(({ anchor }) => anchor), ...keptAnchorsIn(prose)];
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const root = process.argv[2] ?? '.';
  const docs = readdirSync(join(root, 'docs'), { recursive: true }).map(
    (name) => `docs/${name.replaceAll(sep, '/')}`,
  );
  for (const page of [...readdirSync(root), ...docs].filter((name) => name.endsWith('.md')).sort())
    console.log([page, ...anchorsIn(readFileSync(join(root, page), 'utf8'))].join(' '));
}
