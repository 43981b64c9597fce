/** Writes a CycloneDX SBOM of the packages whose code is in dist/. It has no timestamp, so the same source gives the same file. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root, write } from './dist.ts';
import { copiedPackages } from './licences.mjs';

export function writeSbom() {
  const own = componentOf(JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')));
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

function componentOf({ name, version, license }) {
  const purl = `pkg:npm/${name.replace('@', '%40')}@${encodeURIComponent(version)}`;
  return { type: 'library', 'bom-ref': purl, name, version, purl, licenses: [{ expression: license }] };
}
