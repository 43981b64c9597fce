/** Forms groups of `vedette serve` in virtual time, and talks to them as a client. */
import { ClientConnection } from '../../src/client/connection.js';
import { ReplyError, type Reply } from '../../src/client/reply.js';
import { PASSWORD, ServedWorld, type ServedOptions } from '../simulator/serve/served-world.js';

export const THREE = { members: ['a', 'b', 'c'] };
export const LIMIT_MS = 30_000;

export function untilReady(world: ServedWorld, hosts: readonly string[]): void {
  world.until(() => hosts.every((host) => world.isReady(host)), LIMIT_MS);
}

export function formed(options: ServedOptions = THREE, world = new ServedWorld()): ServedWorld {
  const hosts = [...options.members, ...(options.witnesses ?? [])];
  for (const host of hosts) world.start(host, options);
  untilReady(world, hosts);
  return world;
}

/** Stops a member gracefully, restarts it with these options, and waits until it is ready. */
export function restart(world: ServedWorld, host: string, options: ServedOptions): void {
  world.terminate(host);
  world.until(() => !world.isRunning(host), LIMIT_MS);
  world.start(host, options);
  untilReady(world, [host]);
}

let clientCount = 0;

/** The result of a command that has timed out. No server gives this reply. */
export const NO_REPLY = 'no reply in time';

/** @param timeoutMs after this time a command returns {@link NO_REPLY}. Without it a missing reply fails the test. */
export function connect(
  world: ServedWorld,
  host: string,
  port = 6379,
  timeoutMs?: number,
): ((...args: string[]) => Reply) & { close(): void } {
  const process = world.virtualWorld.createProcess(`client-${++clientCount}`);
  const connection = new ClientConnection(process, {
    address: { host: world.virtualWorld.host(host).address, port },
  });
  const request = (...args: string[]): Reply => {
    let outcome: Reply | undefined;
    connection.ask(args, (error, reply) => (outcome = error?.message ?? reply));
    const hasReply = (): boolean => outcome !== undefined;
    if (timeoutMs === undefined) world.until(hasReply, LIMIT_MS);
    else if (!world.holdsWithin(hasReply, timeoutMs)) return NO_REPLY;
    return outcome instanceof ReplyError ? outcome.code : (outcome ?? null);
  };
  return Object.assign(request, { close: () => connection.close() });
}

export function call(world: ServedWorld, host: string, ...args: string[]): Reply {
  const request = connect(world, host);
  request('AUTH', PASSWORD);
  return request(...args);
}
