/** Port 26379 of members in virtual time, and the external replicas that it lists. */
import { ClientConnection } from '../../src/client/connection.js';
import { fieldsOf, type Reply } from '../../src/client/reply.js';
import { PASSWORD, type ServedWorld } from '../simulator/serve/served-world.js';
import { connect, LIMIT_MS } from './served-calls.js';

export const SENTINEL_PORT = 26379;

export function sentinelCall(world: ServedWorld, host: string, line: string): Reply {
  const send = connect(world, host, SENTINEL_PORT);
  send('AUTH', PASSWORD);
  return send('SENTINEL', ...line.split(' '));
}

export function column(reply: Reply, field: string): (string | undefined)[] {
  return (reply as Reply[]).map((row) => fieldsOf(row)?.get(field));
}

/** The array grows by the channel and payload of each later event, and by `closed` when the connection ends. */
export function eventsAt(
  world: ServedWorld,
  host: string,
  username = 'default',
  password = PASSWORD,
): string[] {
  const process = world.virtualWorld.createProcess(`subscriber-${host}-${world.nowMs}`);
  const connection = new ClientConnection(process, {
    address: { host, port: SENTINEL_PORT },
    username,
    password,
  });
  const events: string[] = [];
  let isSubscribed = false;
  connection.on('ready', () => {
    connection.subscribe(['+switch-master']);
    connection.sendSubscribed(['PSUBSCRIBE', '*']);
  });
  connection.on('message', (reply) => {
    const [kind, , channel, payload] = reply as string[];
    isSubscribed ||= kind === 'psubscribe';
    if (kind === 'pmessage') events.push(`${channel} ${payload}`);
  });
  connection.on('close', () => events.push('closed'));
  world.until(() => isSubscribed, LIMIT_MS);
  return events;
}

/** Starts a replica of the member `a`. */
export function addExternalReplica(world: ServedWorld, host: string, ...directives: string[]): void {
  const lines = [
    'protected-mode no',
    'replicaof a 16379',
    `masterauth ${PASSWORD}`,
    `replica-announce-ip ${host}`,
    'replica-priority 0',
    ...directives,
  ];
  world.components.add({ name: host, host, kind: 'server', port: 6379, lines, logLevel: 'nothing' });
}

export function untilFollowing(
  world: ServedWorld,
  replica: string,
  master: string,
  limitMs = LIMIT_MS,
): void {
  world.until(() => {
    const link = world.components.member(replica).dataService?.replication.asReplica?.link;
    return link?.host === master && link.isUp;
  }, limitMs);
}
