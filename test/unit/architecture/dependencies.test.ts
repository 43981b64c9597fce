/** package.json tells the libraries that users get from those that only the project needs. */
import { expect, test } from 'vitest';
import { textOf } from '../../support/documentation.js';

const { devDependencies, devDependencyRoles } = JSON.parse(textOf('package.json')) as Record<
  string,
  Record<string, string>
>;
const namesOf = (roles: readonly string[]): string[] =>
  roles.flatMap((role) => devDependencyRoles[role].split(' ')).sort();

test('each development dependency has one role', () => {
  expect(namesOf(Object.keys(devDependencyRoles))).toEqual(Object.keys(devDependencies).sort());
});

test('the shipped ones are those in the SBOM', () => {
  const { components } = JSON.parse(textOf('dist/sbom.cdx.json')) as { components: { name: string }[] };
  // The SBOM also has this compiler, for the parts of its standard library in the kernels.
  const bundled = components
    .map(({ name }) => name)
    .filter((name) => name in devDependencies && name !== 'assemblyscript');
  expect([...new Set(bundled)].sort()).toEqual(namesOf(['shipped in the bundles']));
});
