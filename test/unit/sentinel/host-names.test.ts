/** Sentinels and servers that know each other by host names, while look-ups fail or hang. */
import { expect, it } from 'vitest';
import { MASTER_NAME, SentinelWorld } from '../../support/sentinel-world.js';

const HANGING = { delayMs: 30_000, fails: true };

function namedGroup(servers: number, sentinels: number): SentinelWorld {
  const group = new SentinelWorld();
  group.usesNames = true;
  for (let i = 1; i <= servers; i++) group.startServer(`server-${i}`, i === 1 ? null : 'server-1');
  group.advance(500);
  for (let i = 1; i <= sentinels; i++)
    group.startSentinel(`sentinel-${i}`, { quorum: Math.min(2, sentinels) });
  group.untilReady(servers - 1, sentinels - 1);
  return group;
}

it('all sentinels name the new master at once while every look-up hangs', () => {
  const group = namedGroup(2, 3);
  group.virtualWorld.network.names.addFault({ names: null, ...HANGING });
  group.kill('server-1');
  group.advance(1200);
  expect(group.sentinelNames().map((name) => group.masterAt(name))).toEqual(Array(3).fill('server-2'));
});

it('a sentinel that starts without the address of the master judges it by its replica', () => {
  const group = namedGroup(2, 1);
  group.virtualWorld.network.names.addFault({ names: ['server-1'], ...HANGING });
  group.kill('sentinel-1');
  group.restart('sentinel-1');
  group.advance(5000);
  expect(group.has('+sdown')).toBe(false);
  group.kill('server-1');
  group.advance(2200);
  expect(group.masterAt('sentinel-1')).toBe('server-2');
});

it('a sentinel does not promote a replica whose name resolves before that of the healthy master', () => {
  const group = namedGroup(2, 1);
  const { names } = group.virtualWorld.network;
  names.addFault({ names: ['server-1'], ...HANGING });
  names.addFault({ names: ['server-2'], delayMs: 1300, fails: false });
  group.kill('sentinel-1');
  group.restart('sentinel-1');
  group.advance(5000);
  expect(group.has('+elected-leader')).toBe(true);
  expect(group.role('server-2')).toBe('slave');
});

it('a replica that is known by its address and listed by its name counts once', () => {
  const group = namedGroup(2, 1);
  expect(group.call('sentinel-1', 'SENTINEL', 'CONFIG', 'SET', 'announce-hostnames', 'no')).toBe('OK');
  group.kill('sentinel-1');
  group.restart('sentinel-1');
  group.advance(1000);
  expect(group.maps('sentinel-1', 'REPLICAS', MASTER_NAME)).toHaveLength(1);
  group.kill('server-1');
  group.advance(12_000);
  expect(group.role('server-2')).toBe('master');
});

it.each(['server-1', 'server-2'])(
  'a sentinel finds both servers again after a stale name has given %s the address of the other one',
  (stale) => {
    const group = namedGroup(2, 1);
    const { names } = group.virtualWorld.network;
    // The master does not list this server any more, as after a failover.
    group.call('server-2', 'REPLICAOF', 'NO', 'ONE');
    group.kill('sentinel-1');
    names.set(stale, group.member(stale === 'server-1' ? 'server-2' : 'server-1').address);
    group.restart('sentinel-1');
    group.advance(1000);
    expect(group.maps('sentinel-1', 'REPLICAS', MASTER_NAME)).toHaveLength(0);
    names.set(stale, group.member(stale).address);
    group.advance(35_000);
    expect([group.role('server-1'), group.role('server-2')]).toEqual(['master', 'slave']);
  },
);

it.each([1000, 100_000])(
  'a sentinel corrects working links after two names were swapped for %i ms',
  (staleMs) => {
    const group = namedGroup(3, 1);
    const { names } = group.virtualWorld.network;
    const replicas = ['server-2', 'server-3'];
    const runIds = () => group.maps('sentinel-1', 'REPLICAS', MASTER_NAME).map((map) => map.runid);
    const before = runIds();
    group.kill('sentinel-1');
    for (const [index, name] of replicas.entries())
      names.set(name, group.member(replicas[1 - index]).address);
    group.restart('sentinel-1');
    group.advance(staleMs);
    expect(runIds()).toEqual(before.toReversed());
    for (const name of replicas) names.set(name, group.member(name).address);
    group.advance(6000);
    expect(runIds()).toEqual(before);
  },
);

it('a sentinel announces a failover to a replica whose stale name has the address of the master', () => {
  const group = namedGroup(2, 3);
  group.virtualWorld.network.names.set('server-2', group.member('server-1').address);
  group.kill('sentinel-3');
  group.restart('sentinel-3');
  group.advance(1000);
  // The master cannot switch over to a name that leads to itself.
  expect(group.call('sentinel-1', 'SENTINEL', 'FAILOVER', MASTER_NAME, 'ACCEPT-LOSS')).toMatch(/^OK/);
  group.advance(3000);
  const switches = group.published.filter(({ channel }) => channel === '+switch-master');
  expect(switches.map(({ sentinel }) => sentinel)).toContain('sentinel-3');
});

it('a replica that has never looked up the new master follows it while no name exists', () => {
  const group = namedGroup(3, 3);
  const servers = ['server-1', 'server-2', 'server-3'];
  for (const name of [...servers, ...group.sentinelNames()]) group.virtualWorld.network.names.set(name, null);
  group.kill('server-1');
  group.advance(4000);
  const replica = servers.slice(1).find((name) => group.role(name) === 'slave')!;
  expect(group.call(replica, 'INFO', 'replication')).toContain('master_link_status:up');
});

it('SENTINEL CKFAILOVER reaches a replica that answers at only one address of its name', () => {
  const group = namedGroup(2, 1);
  const { names } = group.virtualWorld.network;
  const [working, silent] = [names.addressOf('server-2')!, '10.9.9.9'];
  names.set('server-2', silent);
  group.kill('sentinel-1');
  group.restart('sentinel-1');
  group.advance(500);
  const lookUp = names.lookUp.bind(names);
  names.lookUp = (asker, name, callback) =>
    lookUp(asker, name, (error, found) => callback(error, name === 'server-2' ? [working, silent] : found));
  group.advance(20_000);
  const rows = group.call('sentinel-1', 'SENTINEL', 'CKFAILOVER', MASTER_NAME) as string[][];
  expect(rows.filter((row) => row[1] === 'replica').map((row) => row[5])).toEqual(['ok']);
});

it('a name stands for its own replica, although another one has the same stale address', () => {
  const group = namedGroup(3, 1);
  group.virtualWorld.network.names.set('server-2', group.member('server-3').address);
  group.kill('sentinel-1');
  group.restart('sentinel-1');
  group.advance(1000);
  const master = group.sentinel('sentinel-1').masters.get(MASTER_NAME)!;
  const replicas = [...master.replicas.values()];
  expect(replicas.map(({ address }) => address.ip)).toEqual(Array(2).fill(group.member('server-3').address));
  expect(replicas.map(({ address }) => master.findReplica(address)?.address.host)).toEqual([
    'server-2',
    'server-3',
  ]);
});
