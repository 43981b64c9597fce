/** The step `unfence`: opens a source whose target is lost, so that no rollback can do it. */
import { retrying, type Confirm, type MigrationContext } from './context.js';
import { unfence } from './source-fencing.js';
import { isFenced } from './source/write-fence.js';
import { describeProblems } from './source/server-inventory.js';
import { hasReadFence } from './source/read-fence.js';

/** Resolves to the servers that had a fence. */
export async function unfenceSource(
  context: Omit<MigrationContext, 'target'>,
  confirm: Confirm,
): Promise<string[]> {
  const { source, onEvent } = context;
  const { servers, unreachable } = await retrying(context, () => source.inventory());
  const names = servers.filter((server) => isFenced(server) || hasReadFence(server)).map(({ name }) => name);
  if (unreachable.length > 0)
    onEvent({ event: 'warning', text: `${describeProblems(unreachable)} keeps any fence.` });
  if (names.length === 0) return [];
  await confirm(
    `This opens ${names.join(', ')} without the writes and the changes of users since the cutover. If the target still runs, both then accept writes; use \`vedette migrate rollback\` instead.`,
  );
  await retrying(context, async () => unfence(context, (await source.inventory()).servers, {}));
  return names;
}
