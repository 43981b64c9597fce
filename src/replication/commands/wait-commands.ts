/** WAIT and WAITAOF: block a client until replicas, or disks, have its writes. */
import { integerArgument, integerInRange, timeoutMsArgument } from '../../engine/commands/arguments.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { CommandSpec } from '../../engine/server/dispatch/command.js';
import { WAITAOF_WITHOUT_AOF } from '../master/ack-waiters.js';
import type { Replication } from '../replication.js';

const WRITABLE_REPLICA_HINT =
  'Please also note that since Redis 4.0 if a replica is configured to be writable (which is not the default) ' +
  'writes to replicas are just local and are not propagated.';
const WAIT_ON_REPLICA = `ERR WAIT cannot be used with replica instances. ${WRITABLE_REPLICA_HINT}`;
const WAITAOF_ON_REPLICA =
  'ERR WAITAOF cannot be used with replica instances. Please also note that writes to replicas are just local and ' +
  'are not propagated.';

export function waitCommands(replication: Replication): CommandSpec[] {
  return [
    {
      name: 'wait',
      syntax: 'numreplicas:integer timeout:integer',
      summary: 'Waits until replicas have acknowledged the writes of this connection.',
      since: '3.0.0',
      group: 'generic',
      complexity: 'O(1)',
      arity: 3,
      flags: [],
      groupCategory: null,
      categories: ['connection'],
      tips: ['request_policy:all_shards', 'response_policy:agg_min'],
      handler: (client, request) => doWait(replication, client, request.texts()),
    },
    {
      name: 'waitaof',
      syntax: 'numlocal:integer numreplicas:integer timeout:integer',
      summary: 'Waits until the writes of this connection are on disk, here and on replicas.',
      since: '7.2.0',
      group: 'generic',
      complexity: 'O(1)',
      arity: 4,
      flags: [],
      groupCategory: null,
      categories: ['connection'],
      tips: ['request_policy:all_shards', 'response_policy:agg_min'],
      handler: (client, request) => doWaitAof(replication, client, request.texts()),
    },
  ];
}

function doWait(replication: Replication, client: Client, args: string[]): void {
  if (!replication.isMaster) return client.reply.error(WAIT_ON_REPLICA);
  const replicas = integerArgument(client, args[1]);
  if (Number.isNaN(replicas)) return;
  const timeoutMs = timeoutMsArgument(client, args[2]);
  if (Number.isNaN(timeoutMs)) return;
  replication.waiters.wait(client, replicas, timeoutMs);
}

function doWaitAof(replication: Replication, client: Client, args: string[]): void {
  const { reply, server } = client;
  const local = integerInRange(client, args[1], 0, 1);
  if (Number.isNaN(local)) return;
  const replicas = integerInRange(
    client,
    args[2],
    0,
    Number.MAX_SAFE_INTEGER,
    'ERR value is out of range, must be positive',
  );
  if (Number.isNaN(replicas)) return;
  const timeoutMs = timeoutMsArgument(client, args[3]);
  if (Number.isNaN(timeoutMs)) return;
  if (!replication.isMaster) {
    reply.error(WAITAOF_ON_REPLICA);
  } else if (local > 0 && !server.config.values.appendonly) {
    reply.error(WAITAOF_WITHOUT_AOF);
  } else {
    replication.waiters.waitForDisks(client, local, replicas, timeoutMs);
  }
}
