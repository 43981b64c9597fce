/** `npm run docs`: writes the generated parts of the manual. It needs the build. Tests check that they are current. */
import { writeFileSync } from 'node:fs';
import { writeCommandTable } from './reference/command-table.ts';
import { commandsPage } from './reference/commands-page.ts';
import { writeFigures } from './reference/figures.ts';
import { metricsPage } from './reference/metrics-page.ts';
import { namesInCode } from './reference/names.ts';
import { mismatchesOf, settingsPage } from './reference/settings-page.ts';

const pages = { settings: settingsPage(), commands: await commandsPage(), metrics: metricsPage() };
for (const [name, text] of Object.entries(pages))
  writeFileSync(new URL(`../docs/reference/${name}.md`, import.meta.url), text);
writeFigures();
await writeCommandTable();
for (const mismatch of mismatchesOf(namesInCode())) {
  console.error(mismatch);
  process.exitCode = 1;
}
