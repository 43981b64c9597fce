/** Gives new shards the functions of their cluster, because those do not move with the slots. */
import { ClientConnection } from '../../../client/connection.js';
import { reasonOf } from '../../../client/errors.js';
import type { Reply } from '../../../client/reply.js';
import { ServeError } from '../../../member/model/errors.js';
import { addressOf, type MemberName } from '../../../member/model/member-list.js';
import type { MemberAccess } from './member-access.js';
import type { Plan } from './rebalancing-plan.js';

const TIMEOUT_MS = 30_000;

/** @throws ServeError */
export async function copyFunctions(access: MemberAccess, { owners, newMasters }: Plan): Promise<void> {
  const source = owners.at(0);
  if (source === undefined || newMasters.length === 0) return;
  const payload = await ask(access, source, (master) => master.call('FUNCTION', 'DUMP'));
  if (typeof payload !== 'string') throw failure(source, 'its reply is no dump');
  for (const name of newMasters)
    await ask(access, name, (master) => master.call('FUNCTION', 'RESTORE', payload, 'REPLACE'));
}

async function ask(
  access: MemberAccess,
  name: MemberName,
  call: (master: ClientConnection) => Promise<Reply>,
): Promise<Reply> {
  const connection = new ClientConnection(access.machine, {
    address: addressOf(name, 'clients'),
    ...access.credentials,
    callTimeoutMs: TIMEOUT_MS,
  });
  return call(connection)
    .catch((error: Error) => Promise.reject(failure(name, reasonOf(error))))
    .finally(() => connection.close());
}

function failure(name: MemberName, reason: string): ServeError {
  return new ServeError(
    'REFUSED',
    `no slot was moved, because copying the functions has failed at ${name}: ${reason}`,
  );
}
