/** The data of a replica change in its memory alone. An operator verifies the group, and resynchronizes the members that it names. */
import { namesIn, type CheckReport } from '../../../src/replication/consistency/protocol.js';
import type { ServedWorld } from './served-world.js';
import { ClientConnection } from '../../../src/client/connection.js';

export const STRAY_KEY = 'stray';
const LIMIT_MS = 30_000;

/** If the check misses the change or the repair fails, the rule `stream-prefix` finds the difference at the end of the run. */
export function divergeAndRepair(world: ServedWorld, preferred: string): void {
  const [master] = world.masters;
  const victim = [preferred, ...world.machine(master).options.members].find((host) => host !== master)!;
  const { server, replication } = world.serverOf(victim)!;
  const [database] = server.keyspace.databases;
  const operator = world.virtualWorld.createProcess(`operator-${Math.round(world.nowMs)}`);
  const call = (host: string, ...args: string[]): void => {
    const { port } = world.serverOf(host)!.server.config.values;
    const address = { host: world.virtualWorld.host(host).address, port };
    const connection = new ClientConnection(operator, {
      address,
      password: world.machine(host).passwords[0],
    });
    connection.ask(args, () => connection.close());
    world.until(() => connection.isClosed, LIMIT_MS);
  };
  const reports: CheckReport[] = [];
  world.serverOf(master)!.replication.consistency.listeners.push((report) => reports.push(report));
  const verify = (): readonly string[] => {
    // The first check may have been running already.
    for (const count of [reports.length + 1, reports.length + 2]) {
      call(master, 'REPLCONF', 'VERIFY', 'START');
      world.until(() => reports.length >= count, LIMIT_MS);
    }
    return namesIn(reports.at(-1)!).differing;
  };

  call(master, 'SET', STRAY_KEY, 'balance=1000');
  world.until(() => database.exists(STRAY_KEY), LIMIT_MS);
  const entry = database.named(STRAY_KEY).forWrite();
  entry.bytes[entry.end - 1] ^= 1;
  if (!verify().includes(server.config.values['durable-name'])) return;
  call(victim, 'REPLCONF', 'VERIFY', 'RESYNC');
  world.until(
    () => replication.asReplica?.link.isUp === true && replication.group.status().isInSync,
    LIMIT_MS,
  );
  verify();
}
