/** Gives new shards the functions of their cluster, because those do not move with the slots. */
import { ClientConnection } from '../../client/connection.js';
import { reasonOf } from '../../client/errors.js';
import type { Reply } from '../../client/reply.js';
import { ServeError } from '../../serve/errors.js';
import { addressOf, type MemberName } from '../../serve/member-list.js';
import type { MemberAccess } from './member-access.js';
import type { Plan } from './rebalancing-plan.js';

const TIMEOUT_MS = 30_000;

/** @throws ServeError */
export async function copyFunctions(access: MemberAccess, { owners, newMasters }: Plan): Promise<void> {
  const source = owners.at(0);
  if (source === undefined || newMasters.length === 0) return;
  const payload = await askFunction(access, source, ['DUMP']);
  if (typeof payload !== 'string') throw failure(source, 'its reply is no dump');
  for (const name of newMasters) await askFunction(access, name, ['RESTORE', payload, 'REPLACE']);
}

async function askFunction(access: MemberAccess, name: MemberName, words: readonly string[]): Promise<Reply> {
  const connection = new ClientConnection(access.machine, {
    address: addressOf(name, 'clients'),
    ...access.credentials,
    callTimeoutMs: TIMEOUT_MS,
  });
  return connection
    .call('FUNCTION', ...words)
    .catch((error: Error) => Promise.reject(failure(name, reasonOf(error))))
    .finally(() => connection.close());
}

function failure(name: MemberName, reason: string): ServeError {
  return new ServeError(
    'REFUSED',
    `no slot was moved, because copying the functions has failed at ${name}: ${reason}`,
  );
}
