/** The live page of `vedette watch`: one script with its UI library, and the files around it. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { bundle } from './bundle.ts';
import { root, write } from './dist.ts';
import { noteCopied } from './third-party.ts';

const SOURCE = join(root, 'src', 'operations', 'dashboard');

export async function bundlePage(): Promise<void> {
  const input = {
    input: join(SOURCE, 'main.tsx'),
    platform: 'browser',
    // The settings are here, because the bundler ignores tsconfig.json below node_modules, where Bun builds a package from git.
    tsconfig: false,
    transform: { jsx: { runtime: 'automatic', importSource: 'preact' } },
  } as const;
  const { code } = await bundle(input, { format: 'iife' });
  const license = readFileSync(join(root, 'node_modules', 'preact', 'LICENSE'), 'utf8');
  write('page/page.js', `/* Contains Preact.\n${license}*/\n${code}`);
  for (const name of ['index.html', 'page.css']) write(`page/${name}`, readFileSync(join(SOURCE, name)));
}

/** The standalone build of Chart.js, for the reports of `vedette compare`. It contains a library for colors. */
export function copyChartLibrary(): void {
  const path = join(root, 'node_modules', 'chart.js', 'dist', 'chart.umd.min.js');
  write('page/chart.js', readFileSync(path, 'utf8').replace(/^\/\/# sourceMappingURL=.*$/m, ''));
  noteCopied(path);
  noteCopied(join(root, 'node_modules', '@kurkle', 'color'));
}
