/** A group of the last release is upgraded member by member, while a client without retries writes. */
import { describe, expect, test } from 'vitest';
import { infoFields } from '../../src/client/info.js';
import { fieldsOf } from '../../src/client/reply.js';
import { MEMBERS_PATH, PASSWORD } from '../simulator/serve/served-world.js';
import { VirtualClient } from '../support/proxied-cluster.js';
import { connect, THREE } from '../support/served-calls.js';
import { DEFAULT_TIMES } from '../support/silent-machines.js';
import { MixedGroup } from './mixed-group.js';

const SERVER_PORT = 16379;
const SENTINEL_PORT = 26379;

function namedMaster(group: MixedGroup, host: string) {
  const fields = fieldsOf(group.ask(host, SENTINEL_PORT, 'SENTINEL', 'MASTER', 'mymaster'));
  return { host: fields?.get('ip'), epoch: Number(fields?.get('config-epoch')) };
}

function untilAllNameMaster(group: MixedGroup, hosts = group.hosts): void {
  group.until(() => hosts.every((host) => namedMaster(group, host).host === group.master));
}

function untilVotersAreDeclared(group: MixedGroup): void {
  const { current, hosts } = group;
  const voters = () =>
    hosts.flatMap((host) => current.machine(host).member?.report.servers[0].view?.committed?.voters ?? []);
  group.until(() => voters().length === hosts.length);
}

function electingHosts(group: MixedGroup): string[] {
  return group.hosts.filter(
    (host) => group.worldOf(host).serverOf(host)?.cluster?.view.usesShardElections === true,
  );
}

function survivesItsMaster(group: MixedGroup): void {
  const { master } = group;
  group.worldOf(master).kill(master);
  group.expectAllWrites();
}

function replacesSilentMasterQuickly(group: MixedGroup): void {
  const { master } = group;
  group.worldOf(master).freeze(master);
  group.current.advance(1000);
  expect(
    [...group.released.masters, ...group.current.masters].filter((host) => host !== master),
  ).toHaveLength(1);
  group.expectAllWrites();
}

test.each(['b', 'bc'])(
  'a silent master of the last release is replaced quickly beside upgraded %s',
  (hosts) => {
    const group = new MixedGroup({ ...THREE, ...DEFAULT_TIMES });
    for (const host of hosts) group.restart(host);
    replacesSilentMasterQuickly(group);
  },
);

test('the members of an upgraded group have one dataset id, from the first one on', () => {
  const group = new MixedGroup(THREE);
  const ids = group.hosts.map((host) => {
    group.restart(host);
    return infoFields(group.ask(host, SERVER_PORT, 'INFO', 'dataset')).get('dataset_id');
  });
  expect(ids[0]).toMatch(/^[0-9a-f]{40}$/);
  expect(new Set(ids).size).toBe(1);
  group.expectAllWrites();
});

test.each([
  ['has not chosen', null, 'always'],
  ['has chosen', 'everysec', 'everysec'],
])('the fsync policy of an upgraded group that %s', (_, chosen, expected) => {
  const group = new MixedGroup(THREE);
  if (chosen !== null)
    expect(group.ask(group.master, SERVER_PORT, 'CONFIG', 'SET', 'appendfsync', chosen)).toBe('OK');
  for (const host of group.hosts) group.restart(host);
  for (const host of group.hosts)
    expect(group.ask(host, SERVER_PORT, 'CONFIG', 'GET', 'appendfsync')).toEqual(['appendfsync', expected]);
  group.expectAllWrites();
});

test('a silent upgraded master is replaced quickly with the vote of the last release', () => {
  const group = new MixedGroup({ ...THREE, ...DEFAULT_TIMES });
  for (const host of 'bca') group.restart(host);
  group.restart('a', group.released);
  replacesSilentMasterQuickly(group);
});

test('a successor of the last release gives an upgraded proxy the replies of an upgraded master', () => {
  const group = new MixedGroup(THREE);
  const { current } = group;
  for (const host of 'bca') group.restart(host);
  const { master } = group;
  for (const host of group.hosts) if (host !== master) group.restart(host, group.released);
  current.startSidecarProxy('sidecar', THREE);
  current.advance(1000);
  const client = new VirtualClient(current.components, 'application', { host: 'sidecar', port: 6379 });
  expect(client.pipeline(['AUTH', PASSWORD], 'INCR n')).toEqual(['OK', 1]);
  current.virtualWorld.network.partitionOneWay([master], ['sidecar']);
  client.send('INCR n', 'PING', 'SET n 0 NX', 'INCRBY n 10');
  current.advance(100);
  current.losePower(master);
  expect([...client.take(4), client.call('GET n')]).toEqual([2, 'PONG', null, 12, '12']);
});

describe.each([
  ['three members', THREE],
  ['two members and a witness', { members: ['a', 'b'], witnesses: ['c'] }],
])('%s', (_, options) => {
  test.each(['abc', 'cba', 'bac'])('are upgraded in the order %s, and no epoch falls', (order) => {
    const group = new MixedGroup(options);
    for (const host of order) {
      const before = group.hosts.map((each) => namedMaster(group, each));
      group.restart(host);
      untilAllNameMaster(group);
      for (const [index, each] of group.hosts.entries()) {
        const { epoch, host: master } = namedMaster(group, each);
        expect(epoch).toBeGreaterThanOrEqual(before[index].epoch + Number(master !== before[index].host));
      }
    }
    untilVotersAreDeclared(group);
    survivesItsMaster(group);
  });

  test.each([
    ['b', 'kill'],
    ['c', 'losePower'],
    ['bc', 'kill'],
    ['ac', 'losePower'],
    ['ab', 'kill'],
  ] as const)('go on when %s are upgraded and the master fails (%s)', (upgraded, fault) => {
    const group = new MixedGroup(options);
    for (const host of upgraded) group.restart(host);
    const { master } = group;
    const world = group.worldOf(master);
    world[fault](master);
    group.expectAllWrites();
    untilAllNameMaster(
      group,
      group.hosts.filter((host) => host !== master),
    );
    group.start(master, world);
    group.untilReady();
    for (const host of group.hosts) if (!upgraded.includes(host)) group.restart(host);
    group.expectAllWrites();
  });

  test('lose nothing when the master dies while another member restarts for its upgrade', () => {
    const group = new MixedGroup(options);
    group.stop('c');
    group.released.kill('a');
    group.start('c', group.current);
    group.expectAllWrites();
  });

  test('replace a lost disk during the upgrade', () => {
    const group = new MixedGroup(options);
    group.restart('a');
    const { master } = group;
    group.released.loseDisk(master);
    group.untilWritten();
    group.start(master, group.current);
    group.untilReady();
    for (const host of group.hosts) if (group.worldOf(host) === group.released) group.restart(host);
    survivesItsMaster(group);
  });

  test('can go back before the last member is upgraded', () => {
    const group = new MixedGroup(options);
    for (const host of 'ab') group.restart(host);
    for (const host of 'ab') group.restart(host, group.released);
    survivesItsMaster(group);
  });

  test('keep the changes of users that are made between the steps', () => {
    const group = new MixedGroup(options);
    let revoked = 'nobody';
    for (const host of 'bac') {
      expect(group.ask('a', 6379, 'ACL', 'SETUSER', host, 'on', '>word')).toBe('OK');
      expect(group.ask('b', 6379, 'ACL', 'DELUSER', revoked)).toBe(Number(revoked !== 'nobody'));
      group.restart(host);
      for (const member of options.members) {
        const ask = connect(group.current, member, 16379);
        expect([ask('AUTH', revoked, 'word'), ask('AUTH', host, 'word')]).toEqual(['WRONGPASS', 'OK']);
      }
      revoked = host;
    }
    group.expectAllWrites();
  });
});

test('servers of both releases make changes without a delay, and the release opens the files with them', () => {
  const group = new MixedGroup({ members: [...'abc'] });
  for (const upgraded of 'ba') {
    group.restart(upgraded);
    for (const host of 'abc') {
      const beganMs = group.current.nowMs;
      expect(group.ask(host, 16379, 'ACL', 'SETUSER', 'app', `~${upgraded}${host}`)).toBe('OK');
      expect(group.current.nowMs - beganMs).toBeLessThan(1000);
    }
  }
  for (const host of 'cab') group.stop(host);
  for (const host of 'ab') group.start(host, group.released);
  group.untilReady([...'ab']);
  expect(group.ask('a', 6379, 'ACL', 'GETUSER', 'app')).toContain('~ba ~bb ~bc ~aa ~ab ~ac');
});

test('a cluster is upgraded, although masters fail meanwhile, and members can go back', () => {
  const group = new MixedGroup({ members: [...'abcdefghi'], isCluster: true });
  for (const host of 'aeibf') group.restart(host);
  const { master } = group;
  survivesItsMaster(group);
  group.start(master, group.worldOf(master));
  group.untilReady();
  for (const host of 'gcdh') group.restart(host);
  untilVotersAreDeclared(group);
  group.until(() => electingHosts(group).length === group.hosts.length);
  const { masters } = group.current;
  for (const host of masters) group.current.kill(host);
  group.expectAllWrites();
  for (const host of masters) group.start(host, group.released);
  group.untilReady();
  group.until(() => electingHosts(group).length === group.hosts.length);
  survivesItsMaster(group);
});

test('a cluster changes its shards while a member is not upgraded', () => {
  const members = [...'abcdefghi'];
  const group = new MixedGroup({ members, isCluster: true, hasMembersFile: true });
  const { current } = group;
  const layoutAt = (host: string) => group.worldOf(host).machine(host).member!.report.group!.layout!;
  for (const host of 'abcdefgh') group.restart(host);
  const twelve = [...members, ...'jkl'];
  const options = { members: twelve, isCluster: true, hasMembersFile: true };
  for (const host of 'jkl') current.start(host, options);
  for (const host of members) current.virtualWorld.host(host).disk.put(MEMBERS_PATH, twelve.join());
  group.until(() => members.every((host) => layoutAt(host).shards.length === 4));
  expect(layoutAt('i').voters).toHaveLength(9);
  group.expectAllWrites();
});

test('a sharded group is upgraded, although a machine fails meanwhile, and members can go back', () => {
  const group = new MixedGroup({ ...THREE, shardCount: 2 });
  group.restart('b');
  const { master } = group;
  survivesItsMaster(group);
  group.start(master, group.worldOf(master));
  group.untilReady();
  for (const host of 'ac') group.restart(host);
  group.restart('b', group.released);
  survivesItsMaster(group);
});

test('the servers of a sharded group refuse no link of each other during the upgrade', () => {
  const group = new MixedGroup({ ...THREE, shardCount: 2 });
  for (const host of 'abc') group.restart(host);
  group.expectAllWrites();
  const lines = group.hosts.flatMap((host) => group.current.machine(host).process.output);
  const servers = group.current.components.members.flatMap(({ process }) => process?.output ?? []);
  expect([...lines, ...servers].filter((line) => line.includes('Refused a link'))).toEqual([]);
});

test('a password that is retired during the upgrade rotates the secret, and a proxy of the last release goes on', () => {
  const group = new MixedGroup(THREE);
  const { current } = group;
  group.restart('a');
  const login = () => group.worldOf('b').serverOf('b')!.server.config.values.masterauth;
  const before = login();
  for (const passwords of [[PASSWORD, 'former'], [PASSWORD]]) {
    for (const host of group.hosts) group.worldOf(host).machine(host).passwords = passwords;
    current.advance(5000);
  }
  group.until(() => login() !== before);
  current.advance(5000);
  survivesItsMaster(group);
});
