/** Runs the commands of `vedette` for backups, and reads the data that tests compare after a restore. */
import { replyOrError } from '../../src/client/connection.js';
import { execFile } from 'node:child_process';
import { resolve } from 'node:path';
import { formatAddress } from '../../src/client/address.js';
import { fieldsOf, type Reply } from '../../src/client/reply.js';
import type { Member } from '../../src/apps/topologies/member.js';
import { DATASET_REQUEST, datasetOf } from './dataset.js';

export const VEDETTE = resolve(import.meta.dirname, '../../bin/vedette');
const LIMIT_MS = 120_000;

export interface Outcome {
  readonly status: number;
  readonly output: string;
  readonly errors: string;
}

export function vedette(args: readonly string[], environment: NodeJS.ProcessEnv = {}): Promise<Outcome> {
  const options = { env: { ...process.env, NO_COLOR: '1', ...environment }, timeout: LIMIT_MS };
  return new Promise((done) => {
    execFile(process.execPath, [VEDETTE, ...args], options, (error, output, errors) =>
      done({ status: error === null ? 0 : Number(error.code ?? -1), output, errors }),
    );
  });
}

export function nameOf(member: Member): string {
  return formatAddress(member.address);
}

/** The keys and consumer groups of these masters together, and the functions of each. A key on two masters has two lines. */
export async function dataOf(masters: readonly Member[]): Promise<string[]> {
  const parts = await Promise.all(masters.map(linesOf));
  const libraries = new Set(parts.map((part) => part.libraries));
  return [...parts.flatMap((part) => part.keys).sort(), ...libraries];
}

async function linesOf(master: Member): Promise<{ keys: string[]; libraries: string }> {
  const connection = await master.openConnection(LIMIT_MS);
  try {
    // Only the closed target of a migration needs this, and stock servers refuse it.
    await replyOrError(connection, ['MIGRATION', 'READ']);
    const keys = datasetOf(await connection.call(...DATASET_REQUEST));
    for (const line of keys.slice()) {
      const [database, key, type] = JSON.parse(line) as [number, string, string];
      if (type !== 'stream') continue;
      await connection.call('SELECT', String(database));
      for (const group of (await connection.call('XINFO', 'GROUPS', key)) as Reply[]) {
        const fields = fieldsOf(group)!;
        const name = fields.get('name')!;
        const pending = (await connection.call('XPENDING', key, name, '-', '+', '10000')) as Reply[][];
        const deliveries = pending.map(([id, consumer, , count]) => [id, consumer, count]);
        keys.push(JSON.stringify([database, key, name, fields.get('last-delivered-id'), deliveries]));
      }
    }
    const libraries = (await connection.call('FUNCTION', 'LIST', 'WITHCODE')) as Reply[];
    const sources = libraries.map((library) => fieldsOf(library)!.get('library_code'));
    return { keys, libraries: JSON.stringify(sources.sort()) };
  } finally {
    connection.close();
  }
}

/** The first lines that only one of two results of {@link dataOf} has. A failed comparison of the whole would print megabytes. */
export function differences(found: readonly string[], wanted: readonly string[]): string[] {
  const [foundSet, wantedSet] = [new Set(found), new Set(wanted)];
  return [
    ...wanted.filter((line) => !foundSet.has(line)).map((line) => `missing ${line.slice(0, 300)}`),
    ...found.filter((line) => !wantedSet.has(line)).map((line) => `unexpected ${line.slice(0, 300)}`),
    ...(found.length === foundSet.size ? [] : ['a key is on two masters']),
  ].slice(0, 12);
}
