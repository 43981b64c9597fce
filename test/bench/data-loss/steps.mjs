/** The limits and steps that the rows of the table share. */
import { every, happens, isLinked, isMaster, until } from './deployment.mjs';

export const WRITES = 1000;
/** For the situations that wait for a failover. The others have Redis's default timeouts. */
export const SHORT_TIMEOUTS = { 'down-after-milliseconds': 3000, 'failover-timeout': 6000 };
/** Redis's sentinels correct a role 8 s after an INFO reply, and they send INFO every 10 s. */
export const CORRECTION_MS = 25_000;
export const SETTLING_MS = 45_000;

/** Waits until these servers follow one master, and returns that. A group that stays divided is a result too. */
export async function settle(findMaster, servers) {
  const replid = (server) => server.info('master_replid', 'replication');
  await happens(SETTLING_MS, async () => {
    const master = await findMaster();
    const follows = async (server) =>
      (await isLinked(server)) && (await replid(server)) === (await replid(master));
    return every(servers, (server) => (server === master ? isMaster(server) : follows(server)));
  });
  return findMaster();
}

export const settleGroup = (deployment) => settle(() => deployment.namedMaster(), deployment.servers);

/** The owner of slot 0, according to a node of another shard. */
export async function firstShardMaster({ servers }, observer) {
  const [, , [, port]] = (await observer.call('CLUSTER', 'SLOTS')).find(([first]) => first === 0);
  return servers.find(({ address }) => address.port === port);
}

export async function untilReplaced(deployment, master) {
  await until(async () => {
    const named = await deployment.namedMaster();
    return named !== undefined && named !== master && isMaster(named);
  });
}
