/** The record that `vedette group take-over` leaves in its group, so that a rollback knows the source. Members run this code. */
import type { Platform } from '../../base/platform/platform.js';
import { textFromBytes } from '../../base/resp/ascii.js';
import { OWN_USER_PREFIX } from '../../base/resp/observers.js';
import type { ClientConnection } from '../../client/connection.js';
import { reasonOf } from '../../client/errors.js';
import { ReplyError, type Reply } from '../../client/reply.js';
import {
  cleared,
  ID_LENGTH,
  MIGRATION_COMMAND,
  parseRecord,
  updateCommand,
  type MigrationRecord,
} from '../../instance/migration/record.js';
import type { Identity } from './identity.js';
import { formerSettingsOf } from './source/fence.js';
import type { Inventory } from './source/inventory.js';

export function takeOverRecord(random: Platform['random'], { servers }: Inventory): MigrationRecord {
  const [{ name, address, info }] = servers;
  const identity: Identity = {
    masters: [address],
    servers: servers.map((server) => server.address),
    ids: [info.get('run_id') ?? ''],
    histories: [info.get('master_replid') ?? ''],
  };
  return {
    phase: 'complete',
    id: random.hex(ID_LENGTH),
    source: name,
    identity: JSON.stringify(identity),
    former: JSON.stringify(formerSettingsOf(servers)),
  };
}

/** Detaches the member's server from the source, replaces any record that came with the data, and closes the connection. */
export function recordTakeOver(
  connection: ClientConnection,
  record: MigrationRecord,
  timeoutMs: number,
  done: (failure: string | null) => void,
): void {
  const finish = (failure: string | null): void => {
    connection.close();
    done(failure);
  };
  const ask = (words: readonly string[], then: (reply: Reply) => void): void => {
    const onReply = (error: Error | null, reply: Reply): void => {
      const failure = error ?? (reply instanceof ReplyError ? reply : null);
      if (failure === null) then(reply);
      else finish(reasonOf(failure));
    };
    connection.ask(words, onReply, timeoutMs);
  };
  const write = (state: Reply): void => {
    const former = parseRecord(textFromBytes(String(state))) ?? {};
    ask(updateCommand({}, { ...cleared(former, /^/), ...record }), () => finish(null));
  };
  // The permission ends with this server's process. A lasting one would differ from the users of earlier releases.
  ask(['ACL', 'SETUSER', `${OWN_USER_PREFIX}member`, `+${MIGRATION_COMMAND}`], () =>
    ask(['REPLICAOF', 'NO', 'ONE'], () => ask([MIGRATION_COMMAND, 'STATE'], write)),
  );
}
