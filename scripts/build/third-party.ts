/** The licenses and the SBOM of the packages whose code the build copies into dist/. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root, write } from './dist.ts';

interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly license: string;
}

interface CopiedPackage extends Manifest {
  /** The text of the license; empty if the package has none. */
  readonly text: string;
}

const directories = new Set<string>();

/** Notes the package that a file belongs to, if it is another one. */
export function noteCopied(path: string): void {
  const directory = /^[^\0]*[\\/]node_modules[\\/](?:@[^\\/]+[\\/])?[^\\/]+/.exec(path)?.[0];
  if (directory !== undefined) directories.add(directory);
}

function copiedPackages(): CopiedPackage[] {
  return [...directories].sort().map(readPackage);
}

export function writeLicenses(): void {
  const packages = copiedPackages();
  const titlesByText = new Map<string, string>();
  for (const each of packages) {
    const text = each.text || textOfSibling(each, packages);
    titlesByText.set(text, `${titlesByText.get(text) ?? ''}${each.name} ${each.version} (${each.license})\n`);
  }
  const sections = [...titlesByText].map(([text, titles]) => `${'='.repeat(80)}\n${titles}\n${text}\n`);
  write('THIRD-PARTY-LICENSES.txt', ['Vedette contains code of these packages.\n', ...sections].join('\n'));
}

/** Writes a CycloneDX file. It has no timestamp, so the same source gives the same file. */
export function writeSbom(): void {
  const own = componentOf(manifestIn(root));
  // npm may install one version in several directories.
  const byUrl = new Map(
    copiedPackages()
      .map(componentOf)
      .map((each) => [each.purl, each]),
  );
  const sbom = {
    bomFormat: 'CycloneDX',
    specVersion: '1.5',
    version: 1,
    metadata: { component: { ...own, type: 'application' } },
    components: [...byUrl.values()],
    dependencies: [{ ref: own.purl, dependsOn: [...byUrl.keys()] }],
  };
  write('sbom.cdx.json', `${JSON.stringify(sbom, null, 2)}\n`);
}

function componentOf({ name, version, license }: Manifest) {
  const purl = `pkg:npm/${name.replace('@', '%40')}@${encodeURIComponent(version)}`;
  return { type: 'library', 'bom-ref': purl, name, version, purl, licenses: [{ expression: license }] };
}

function manifestIn(directory: string): Manifest {
  return JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8')) as Manifest;
}

function readPackage(directory: string): CopiedPackage {
  const read = (name: string): string => readFileSync(join(directory, name), 'utf8').trim();
  const { name, version, license } = manifestIn(directory);
  const names = readdirSync(directory).sort();
  const files = names.filter((file) => /^(licen[cs]e|notice)/i.test(file));
  const inReadme = () =>
    names.includes('README.md') ? /^Copyright [^]*?SOFTWARE\.$/m.exec(read('README.md'))?.[0] : '';
  return { name, version, license, text: files.map(read).join('\n\n') || (inReadme() ?? '') };
}

/** Some packages only name their license, and another one of their project has the text. */
function textOfSibling({ name, license }: Manifest, packages: readonly CopiedPackage[]): string {
  const projectOf = (packageName: string): string => packageName.split('/')[0].replace('@', '');
  const sibling = packages.find(
    (other) => projectOf(other.name) === projectOf(name) && other.license === license && other.text,
  );
  if (sibling === undefined) throw new Error(`${name} is bundled, but has no text of its license`);
  return sibling.text;
}
