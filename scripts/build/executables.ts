/** The bundles of the servers, of vedette, of vedette-cli and of the checkers. */
import { basename, dirname, join, resolve } from 'node:path';
import { bundle, writeCacheable } from './bundle.ts';
import { dist } from './dist.ts';

/** The bundles by their paths in dist/, with their entry modules. */
const CLI = 'bundles/cli.cjs';
const EXECUTABLES = {
  'bundles/server.cjs': 'instance/launch/main.js',
  'bundles/tool.cjs': 'apps/vedette/main.js',
  'bundles/serve.cjs': 'apps/vedette/serve/main.js',
  'bundles/check.cjs': 'operations/check/main.js',
  [CLI]: 'apps/vedette-cli/main.js',
};
/** The client needs its own descriptions of commands only if no server answers. */
const BUILTIN_DOCS = { entry: 'apps/vedette-cli/help/builtin-docs.js', path: 'bundles/builtin-docs.cjs' };
/** AWS's SDK is large, and only requests to S3 need it. */
const AWS_SDK = { entry: 'base/platform/node/storage/aws-sdk.js', path: 'bundles/aws-sdk.cjs' };
/** Only encrypted backups need the library of age. */
const AGE = { entry: 'base/platform/node/storage/age-library.js', path: 'bundles/age-library.cjs' };
const ASIDE = [BUILTIN_DOCS, AWS_SDK, AGE];

export async function bundleExecutables(): Promise<void> {
  for (const [path, entry] of Object.entries(EXECUTABLES)) await writeBundle(entry, path);
  for (const { entry, path } of ASIDE) await writeBundle(entry, path);
}

async function writeBundle(entry: string, path: string): Promise<void> {
  const asideOf = (module: string) =>
    ASIDE.find((aside) => aside.entry !== entry && module === join(dist, aside.entry));
  const { code } = await bundle(
    {
      input: join(dist, entry),
      external: (name, importer) =>
        asideOf(importer === undefined ? name : resolve(dirname(importer), name)) !== undefined,
    },
    { format: 'cjs', paths: (module) => (asideOf(module) ? `./${basename(asideOf(module)!.path)}` : module) },
  );
  writeCacheable(path, path === CLI ? loadingWhenUsed(code) : code);
}

/**
 * Loads Node's own modules on their first use, because a client command needs few of them and loading each one takes
 * time. In servers this would cost more than it saves.
 */
function loadingWhenUsed(code: string): string {
  const whenUsed = `const whenUsed = (name) => new Proxy({}, {
  get: (_, key) => (key === 'default' ? require(name) : require(name)[key]),
});
`;
  const loading = /^let (\w+) = require\(("node:[\w/]+")\);$/gm;
  // The bundler converts a module with a default or namespace import, which would load it.
  const conversion = /^(node_\w+) = __toESM\(\1, 1\);\n/gm;
  return whenUsed + code.replace(loading, 'const $1 = whenUsed($2);').replace(conversion, '');
}
