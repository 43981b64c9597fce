/** Failovers with a second fault at a time that random faults seldom hit. */
import { ClientConnection } from '../../../../src/client/connection.js';
import { CLIENT_PORT } from '../../../../src/member/model/member-list.js';
import { SHARD_SIZE } from '../../plan/server-names.js';
import type { Steps } from './steps.js';

const SERVER_PORT = 16379;
/** An fsync that is too long for the fixed limits of an election. */
const SLOW_SYNC_MS = 1100;
const USUAL_SYNC_MS = 50;
/** After this time a write of the group's file counts as failed. */
const HANG_MS = 3500;
/** After this time an fsync of the log is overdue, and its shard has had time for an election. */
const LONG_HANG_MS = 18_000;
const LAST_SHARD_KEY = '{a}';

/** `lasting-changes`: a server whose member hangs accepts writes as the master, and then has the change that it has missed. */
export function failOverToHungMember(steps: Steps): boolean {
  const { world, roster, scene } = steps;
  const [master] = world.masters;
  const [successor] = roster.members.filter((host) => host !== master);
  const send = operatorOf(steps);
  const { process } = world.machine(successor);
  process?.pause();
  const leads = (): boolean => world.serverOf(successor)?.replication.group.isLeading === true;
  const isPromoted =
    send(master, 'ACL', 'SETUSER', 'missed') &&
    send(master, 'FAILOVER', 'TO', successor, String(SERVER_PORT)) &&
    steps.expect('liveness', leads, `${successor} does not take over`);
  const client = steps.client(`beside ${successor}`, () => [master]);
  const hasWritten =
    isPromoted && steps.expect('liveness', () => client.acknowledged.size > 0, `${successor} takes no write`);
  client.stop();
  if (hasWritten && world.serverOf(successor)?.server.acl.find('missed') === undefined)
    scene.violate('lasting-changes', `${successor} takes writes without an acknowledged user`);
  process?.resume();
  return scene.violations.length === 0;
}

/** `majority-serves`: the master dies just as all disks become slow. */
export function failOverOnSlowDisks(steps: Steps): boolean {
  const { world, roster } = steps;
  const disks = roster.hosts.map((host) => world.virtualWorld.host(host).disk);
  const latencies = disks.map(({ syncLatency }) => syncLatency);
  const [master] = world.masters;
  for (const disk of disks) disk.syncLatency = SLOW_SYNC_MS;
  world.kill(master);
  const serves = steps.acceptsWriteAt(roster.members.filter((host) => host !== master));
  for (const [index, disk] of disks.entries()) disk.syncLatency = latencies[index];
  roster.start(master);
  return serves;
}

/** `majority-serves`: the master dies as a member stops for a reboot, and the last fsync of that member takes seconds. */
export function failOverDuringReboot(steps: Steps): boolean {
  const { world, roster } = steps;
  const [master] = world.masters;
  const [rebooting, staying] = roster.members.filter((host) => host !== master);
  const { disk } = world.virtualWorld.host(rebooting);
  const { syncLatency } = disk;
  disk.syncLatency = USUAL_SYNC_MS;
  const release = disk.faults.hang();
  if (!steps.acceptsWriteAt([staying])) return false;
  world.kill(master);
  world.terminate(rebooting);
  world.advance(HANG_MS);
  release();
  if (!steps.expect('clean-stop', () => !world.isRunning(rebooting), `${rebooting} does not stop`))
    return false;
  disk.syncLatency = syncLatency;
  world.losePower(rebooting, false);
  roster.start(rebooting);
  const serves = steps.acceptsWriteAt([rebooting, staying]);
  roster.start(master);
  return serves;
}

/** `majority-serves`: the master of the first shard dies long after the disk of the last shard's master has begun to hang. */
export function failOverBesideHungVoter(steps: Steps): boolean {
  const { world, roster } = steps;
  const leads = (host: string): boolean => world.serverOf(host)?.replication.group.isLeading === true;
  const [master, , voter] = roster.members.filter(leads);
  const release = world.virtualWorld.host(voter).disk.faults.hang();
  if (!operatorOf(steps)(voter, 'SET', LAST_SHARD_KEY, 'unsynced')) return false;
  world.advance(LONG_HANG_MS);
  world.kill(master);
  const shard = roster.members.slice(0, SHARD_SIZE);
  const serves = steps.expect(
    'majority-serves',
    () => shard.some(leads),
    `nobody replaces ${master}`,
    LONG_HANG_MS,
  );
  release();
  roster.start(master);
  return serves;
}

/** Returns a function that sends a command to the server of a member, and expects OK. */
function operatorOf(steps: Steps): (host: string, ...args: string[]) => boolean {
  const { world, roster } = steps;
  const operator = world.virtualWorld.createProcess(`operator at ${world.nowMs}`);
  return (host, ...args) => {
    let isDone = false;
    const connection = new ClientConnection(operator, {
      address: { host, port: roster.isCluster ? CLIENT_PORT : SERVER_PORT },
      password: roster.password,
    });
    connection.ask(args, (_error, reply) => (isDone = reply === 'OK'));
    return steps.expect('liveness', () => isDone, `${host} does not answer ${args[0]} with OK`);
  };
}
