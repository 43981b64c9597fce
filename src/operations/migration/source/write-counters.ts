/** Shows whether a side has had writes between two readings. */
import { dataCommands } from '../../../engine/commands/index.js';
import { CommandTable } from '../../../engine/server/dispatch/command-table.js';
import { commandUseOf } from '../checking/source-command-usage.js';
import type { MigrationSide } from '../migration-side.js';

/** The write commands that the command table lacks, including those of modules. */
const OTHER_WRITES = /^(restore|migrate|function\|(load|delete|flush|restore))|\./;

/** A digest that changes with every write. Null if a master hides its statistics, or whether it has restarted. */
export async function writeCounters(side: MigrationSide): Promise<string | null> {
  const table = new CommandTable();
  table.register(dataCommands);
  const { masters } = await side.shards();
  const infos = await Promise.all(masters.map(({ address }) => side.info(address, 'commandstats')));
  const runs = masters.map(({ info }) => info.get('run_id'));
  if (runs.includes(undefined) || infos.some((info) => commandUseOf([info]).length === 0)) return null;
  const writes = commandUseOf(infos).filter(
    ({ name }) => table.findFull(name)?.isWrite ?? OTHER_WRITES.test(name),
  );
  return side.platform.hash.sha256Hex(JSON.stringify([runs, writes]));
}
