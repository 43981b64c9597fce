/**
 * The commands by which a sentinel makes a server a master, or a replica of another server.
 *
 * One transaction changes the role, rewrites the server's configuration file and disconnects its clients, so that they look up the master
 * again. Redis Sentinel ignores the replies and relies on INFO. Here a refused role is reported, so that the failover does not wait for it.
 * If only the other commands are refused (a server may deny CONFIG or CLIENT to sentinels), the role change is sent alone.
 *
 * A replica of a durable group first runs an election. Inside a transaction it would reply before it knows the result. So it gets the role
 * change alone, and the other commands when it has become master. The new master acknowledges nothing before replicas follow it. So
 * whatever keeps these servers busy comes later: the files ({@link saveRole}), and the disconnection of the replicas' clients, among which
 * are the other sentinels.
 */
import type { ReplyCallback } from '../../client/command-link.js';
import { ReplyError, type Reply } from '../../client/reply.js';
import {
  NO_DISCLOSURE,
  type Disclosure,
  type DisclosedConfiguration,
} from '../configuration/persistent-state.js';
import { announcedHost, type InstanceAddress } from '../instances/address.js';
import { isUnreachableFrom } from '../instances/loopback.js';
import type { MonitoredMaster } from '../instances/master.js';
import type { ServerInstance } from '../instances/server-instance.js';

/** Tells a server to become a master. False without a connection. {@link sendRole} describes `onRefused`. */
export function becomeMaster(server: ServerInstance, onRefused: (error: string) => void): boolean {
  return sendRole(server, ['NO', 'ONE'], NO_DISCLOSURE, onRefused);
}

/** The beginning of the error with which a server refuses to become master because it may lack acknowledged writes. */
const UNSAFE = 'NOTSAFE';

export function isUnsafe(error: string): boolean {
  return error.startsWith(UNSAFE);
}

/**
 * Tells a replica of a durable group to become master. False without a connection.
 * @param acceptsLoss it becomes master even if it lacks acknowledged writes
 * @param then called with the error if it refuses, or null when it is master
 */
export function leadDurableGroup(
  server: ServerInstance,
  acceptsLoss: boolean,
  then: (error: string | null) => void,
): boolean {
  const [name, args] = acceptsLoss ? ['FAILOVER', ['ACCEPT-LOSS']] : ['SLAVEOF', ['NO', 'ONE']];
  return server.send(name, args, NO_DISCLOSURE, (reply) => {
    const error = errorIn(reply);
    if (error === null) disconnectClients(server);
    then(error);
  });
}

/**
 * Tells a replica of a durable group to follow the server that leads the group. This may be sent before the configuration is on disk,
 * because the leading server announces the same.
 */
export function followLeader(
  server: ServerInstance,
  leader: InstanceAddress,
  announceHostnames: boolean,
): void {
  if (isUnreachableFrom(server, leader, announceHostnames)) return;
  server.send(
    'SLAVEOF',
    [announcedHost(leader, announceHostnames), String(leader.port)],
    NO_DISCLOSURE,
    null,
  );
}

/**
 * Stops the writes at a master that may not run FAILOVER. Nothing listens on port 0, so the server keeps its data and sends the
 * rest of its stream to its replicas. The role is not saved.
 */
export function fence(
  master: MonitoredMaster,
  replica: ServerInstance,
  then: (error: string | null) => void,
): void {
  master.send('SLAVEOF', [replica.host, '0'], NO_DISCLOSURE, (reply) => then(errorIn(reply)));
}

/** Lets a server write its role into its configuration file. */
export function saveRole(server: ServerInstance): void {
  server.send(...REWRITE_COMMAND, NO_DISCLOSURE, null);
}

export function disconnectClients(server: ServerInstance): void {
  for (const [name, args] of DISCONNECT_COMMANDS) server.send(name, args, NO_DISCLOSURE, null);
}

/**
 * Makes both servers of a switchover save their roles, or a restart would bring the former ones back. The former master's clients must look
 * up the master again. In a durable group the new master saves its role later, and the former one disconnects its clients itself.
 */
export function completeSwitchover(former: MonitoredMaster, promotedName: string): void {
  if (former.isDurable) return;
  const promoted = former.replicas.get(promotedName);
  if (promoted !== undefined) saveRole(promoted);
  saveRole(former);
  disconnectClients(former);
}

/**
 * Tells a server to follow the master of a configuration.
 * @param isRoleAlone {@link saveRole} and {@link disconnectClients} follow later
 */
export function followMaster(
  server: ServerInstance,
  configuration: DisclosedConfiguration,
  announceHostnames: boolean,
  onRefused: (error: string) => void,
  isRoleAlone = false,
): boolean {
  const { address } = configuration;
  if (isUnreachableFrom(server, address, announceHostnames)) {
    onRefused('it is on another machine, and cannot use a loopback address');
    return false;
  }
  const role = [announcedHost(address, announceHostnames), String(address.port)];
  return (isRoleAlone ? sendRoleAlone : sendRole)(server, role, { configuration }, onRefused);
}

type Command = readonly [name: string, args: readonly string[]];

const REWRITE_COMMAND: Command = ['CONFIG', ['REWRITE']];
const DISCONNECT_COMMANDS: readonly Command[] = [
  ['CLIENT', ['KILL', 'TYPE', 'normal']],
  ['CLIENT', ['KILL', 'TYPE', 'pubsub']],
];

function sendRole(
  server: ServerInstance,
  role: readonly string[],
  discloses: Disclosure,
  onRefused: (error: string) => void,
): boolean {
  const send = (name: string, args: readonly string[], callback: ReplyCallback | null = null): boolean =>
    server.send(name, args, discloses, callback);
  let refusal: string | null = null;
  if (!send('MULTI', [])) return false;
  send('SLAVEOF', role, (reply) => {
    refusal = errorIn(reply);
  });
  send(...REWRITE_COMMAND);
  for (const [name, args] of DISCONNECT_COMMANDS) send(name, args);
  send('EXEC', [], (reply) => {
    if (Array.isArray(reply)) refusal ??= errorIn(reply[0] ?? null);
    if (refusal !== null) {
      onRefused(refusal);
    } else if (reply instanceof ReplyError) {
      // The server refused another command of the transaction.
      sendRoleAlone(server, role, discloses, onRefused);
    }
  });
  return true;
}

function sendRoleAlone(
  server: ServerInstance,
  role: readonly string[],
  discloses: Disclosure,
  onRefused: (error: string) => void,
): boolean {
  return server.send('SLAVEOF', role, discloses, (reply) => {
    const error = errorIn(reply);
    if (error !== null) onRefused(error);
  });
}

function errorIn(reply: Reply): string | null {
  return reply instanceof ReplyError ? reply.message : null;
}
