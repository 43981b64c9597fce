/** The numbers of keys of one server. A service may hide them in INFO, which then looks like that of an empty server. */
import { sum } from '../../../base/platform/arrays.js';
import { countKeys, keyCountsIn, type InfoFields } from '../../../client/info.js';
import { itemsOf, textOf, type TargetLink } from '../../backup/restoring/target-link.js';
import { DENIAL } from '../checking/denied-command-probes.js';
import { refuse } from '../errors.js';

const DATABASES_PER_REQUEST = 17;
const MAX_DATABASES = 4096;

export interface ServerKeys {
  /** Only the databases that have keys. */
  readonly byDatabase: ReadonlyMap<number, number>;
  readonly total: number;
  /** The number of keys without an expiry time; null if that is unknown. */
  readonly persistent: number | null;
}

/** Null if INFO does not show the counts. */
export function keysIn(info: InfoFields): ServerKeys | null {
  const byDatabase = keyCountsIn(info);
  return byDatabase.size > 0 || info.has('vedette_version') ? { byDatabase, ...countKeys(info) } : null;
}

export async function keysAt(link: TargetLink): Promise<ServerKeys> {
  return keysIn(await link.info()) ?? (await countDatabases(link));
}

/** Selects one database after the other, until the server has no further one. */
export async function countDatabases(link: TargetLink): Promise<ServerKeys> {
  const byDatabase = new Map<number, number>();
  let selectError: string | undefined;
  for (let first = 0; selectError === undefined && first < MAX_DATABASES; first += DATABASES_PER_REQUEST) {
    const databases = Array.from({ length: DATABASES_PER_REQUEST }, (_, index) => first + index);
    const replies = await link.requestAll(
      databases.flatMap((each) => [['SELECT', String(each)], ['DBSIZE']]),
    );
    for (const [index, database] of databases.entries()) {
      const [selected, size] = [replies[2 * index], replies[2 * index + 1]];
      if (selected.type === 'error' && database > 0) {
        selectError = selected.text;
        break;
      }
      if (size.type === 'error' && !DENIAL.test(size.text)) throw link.refusal(size.text, 'DBSIZE');
      const count = size.type === 'error' ? await countByScan(link, database) : Number(textOf(size));
      if (count > 0) byDatabase.set(database, count);
    }
  }
  await link.request(['SELECT', '0']);
  if (selectError !== undefined && !/^(ERR|NOPERM) /.test(selectError))
    throw link.refusal(selectError, 'SELECT');
  // A proxy that ignores SELECT shows the same keys in every database.
  const isUnknown = selectError?.startsWith('NOPERM') ?? byDatabase.has(MAX_DATABASES - 1);
  if (isUnknown && byDatabase.size > 0)
    refuse(
      `The databases of ${link.name} are unknown, because INFO lists none, and SELECT does not show them.`,
    );
  const total = sum(byDatabase.values());
  return { byDatabase, total, persistent: total === 0 ? 0 : null };
}

async function countByScan(link: TargetLink, database: number): Promise<number> {
  await link.request(['SELECT', String(database)]);
  let [cursor, count] = ['0', 0];
  do {
    const [next, keys] = itemsOf(await link.call('SCAN', cursor, 'COUNT', '1000'));
    [cursor, count] = [textOf(next), count + itemsOf(keys).length];
  } while (cursor !== '0');
  return count;
}
