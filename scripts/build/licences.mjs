/** The licences of the packages whose code the build copies into dist/. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { write } from './dist.ts';

const folders = new Set();

/** Notes the package that a file belongs to, if it is another one. */
export function noteCopied(path) {
  const folder = /^[^\0]*[\\/]node_modules[\\/](?:@[^\\/]+[\\/])?[^\\/]+/.exec(path)?.[0];
  if (folder !== undefined) folders.add(folder);
}

export function copiedPackages() {
  return [...folders].sort().map(readPackage);
}

export function writeLicences() {
  const packages = copiedPackages();
  const titlesByText = new Map();
  for (const each of packages) {
    const text = each.text || textOfSibling(each, packages);
    titlesByText.set(text, `${titlesByText.get(text) ?? ''}${each.name} ${each.version} (${each.license})\n`);
  }
  const sections = [...titlesByText].map(([text, titles]) => `${'='.repeat(80)}\n${titles}\n${text}\n`);
  write('THIRD-PARTY-LICENSES.txt', ['Vedette contains code of these packages.\n', ...sections].join('\n'));
}

function readPackage(folder) {
  const read = (name) => readFileSync(join(folder, name), 'utf8').trim();
  const { name, version, license } = JSON.parse(read('package.json'));
  const names = readdirSync(folder).sort();
  const files = names.filter((file) => /^(licen[cs]e|notice)/i.test(file));
  const inReadme = () =>
    names.includes('README.md') ? /^Copyright [^]*?SOFTWARE\.$/m.exec(read('README.md'))?.[0] : '';
  return { name, version, license, text: files.map(read).join('\n\n') || inReadme() };
}

/** Some packages only name their licence, and another one of their project has the text. */
function textOfSibling({ name, license }, packages) {
  const projectOf = (packageName) => packageName.split('/')[0].replace('@', '');
  const sibling = packages.find(
    (other) => projectOf(other.name) === projectOf(name) && other.license === license && other.text,
  );
  if (sibling === undefined) throw new Error(`${name} is bundled, but has no text of its licence`);
  return sibling.text;
}
