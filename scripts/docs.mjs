/** `npm run docs`: writes the generated parts of the manual. It needs the build. Tests check that they are current. */
import { writeFileSync } from 'node:fs';
import { writeCommandTable } from './reference/command-table.mjs';
import { namesInCode } from './reference/names.mjs';
import { mismatchesOf, settingsPage } from './reference/settings-page.mjs';

writeFileSync(new URL('../docs/reference/settings.md', import.meta.url), settingsPage());
await writeCommandTable();
for (const mismatch of mismatchesOf(namesInCode())) {
  console.error(mismatch);
  process.exitCode = 1;
}
