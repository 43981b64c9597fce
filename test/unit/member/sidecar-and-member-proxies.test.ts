/** The ways of an application to a group: a proxy on its own machine, or members that send it away when they are cut off. */
import { describe, expect, test } from 'vitest';
import type { SidecarSettings } from '../../../src/member/model/settings.js';
import { PASSWORD, ServedWorld } from '../../simulator/serve/served-world.js';
import { VirtualClient } from '../../support/proxied-cluster.js';
import type { ErrorReply } from '../../support/resp.js';
import { call, connect, formed, LIMIT_MS, THREE, untilReady } from '../../support/served-calls.js';

const NINE = { members: [...'abcdefghi'], isCluster: true };
const LOGIN = `AUTH ${PASSWORD}`;
let clientCount = 0;

function clientOf(world: ServedWorld, host: string, port = 6379): VirtualClient {
  return new VirtualClient(world.components, `application-${++clientCount}`, {
    host: world.virtualWorld.host(host).address,
    port,
  });
}

function withFront(world: ServedWorld, settings?: Partial<SidecarSettings>): ServedWorld {
  const front = world.startSidecarProxy('front', THREE, settings);
  world.until(() => front.isReady, LIMIT_MS);
  return world;
}

const othersThan = (host: string): string[] => THREE.members.filter((each) => each !== host);

describe('a client that has closed its connection', () => {
  test.each(['front', 'member'])(
    'gets no write run at the successor of a silent master, through a %s',
    (way) => {
      const world = withFront(formed());
      const [master] = world.masters;
      const host = way === 'front' ? way : othersThan(master)[0];
      const [writer, reader, patient] = [1, 2, 3].map(() => clientOf(world, host));
      writer.pipeline(LOGIN, 'SET a 1');
      for (const client of [reader, patient]) client.pipeline(LOGIN, 'GET a');
      world.losePower(master);
      const fresh = clientOf(world, host);
      fresh.send(LOGIN);
      for (const [name, client] of Object.entries({ writer, reader, fresh, patient }))
        client.send(`RPUSH list ${name}`);
      world.advance(100);
      for (const client of [writer, reader, fresh]) client.connection.end();
      expect(patient.take(1)).toEqual([1]);
      world.advance(2000);
      expect(patient.call('LRANGE list 0 -1')).toEqual(['patient']);
    },
  );

  test('has its write run while the master stays, also if that is late', () => {
    const world = withFront(formed());
    const { network } = world.virtualWorld;
    const [first, second] = [1, 2].map(() => clientOf(world, 'front'));
    first.send(LOGIN, 'INCR n');
    first.connection.end(1000);
    second.pipeline(LOGIN, 'INCR n');
    const heal = network.partitionOneWay(['front'], world.masters);
    second.send('INCR n');
    second.connection.end();
    world.advance(100);
    heal();
    world.advance(2000);
    expect(call(world, 'front', 'GET', 'n')).toBe('3');
  });
});

describe('a proxy that is no member', () => {
  test.each([
    ['group', THREE],
    ['cluster', NINE],
  ])('lets commands wait for a %s that does not exist yet', (_kind, options) => {
    const world = new ServedWorld();
    const front = world.startSidecarProxy('front', options);
    world.advance(100);
    const client = clientOf(world, 'front');
    client.send(LOGIN, 'INCR n');
    world.advance(1000);
    expect([front.isListening, front.isReady]).toEqual([true, false]);
    formed(options, world);
    expect(client.take(2)).toEqual(['OK', 1]);
  });

  test.each([
    ['authentication failed', THREE, 'wrong'],
    ['it is not part of a cluster', NINE, PASSWORD],
  ])('ends the wait at its limit, and tells of a member that %s', (reason, options, password) => {
    const world = formed({ members: ['a'] });
    world.startSidecarProxy('front', options, { passwords: () => [password], proxy: { maxWaitMs: 700 } });
    world.advance(100);
    const client = clientOf(world, 'front');
    client.send('GET a');
    expect((client.take(1, 2000)[0] as ErrorReply).text).toMatch(
      new RegExp(`^MASTERDOWN .*700 ms.*${reason}`),
    );
  });

  test('starts again without a name server, and follows a failover', () => {
    const world = formed();
    const settings = { directory: '/' };
    withFront(world, settings).advance(1000);
    world.virtualWorld.host('front').powerLoss();
    world.virtualWorld.network.names.addFault({ names: null, delayMs: 60_000, fails: true });
    withFront(world, settings).losePower(world.masters[0]);
    expect(call(world, 'front', 'INCR', 'n')).toBe(1);
  });

  test('has a port for reads from replicas', () => {
    const world = withFront(formed(), { proxy: { replicaPort: 6380 } });
    call(world, 'front', 'SET', 'a', '1');
    world.advance(500);
    const replies = clientOf(world, 'front', 6380).codes(LOGIN, 'GET a', 'SET a 2', 'INFO replication');
    expect(replies).toEqual(['OK', '1', 'READONLY', expect.stringContaining('role:slave')]);
  });
});

describe('a member that is cut off', () => {
  const REFUSING = { ...THREE, refusesWhenCutOff: true, downAfterMs: 1000 };

  test.each(['master', 'replica'])('as a %s sends its clients away on request, until it is back', (role) => {
    const world = formed(REFUSING);
    const host = role === 'master' ? world.masters[0] : othersThan(world.masters[0])[0];
    const [own, ...others] = [host, ...othersThan(host)].map((each) => clientOf(world, each));
    const heal = world.virtualWorld.network.partition([host], othersThan(host));
    world.until(() => own.isClosed, 3000);
    expect(world.isReady(host)).toBe(false);
    world.advance(5000);
    expect(connect(world, host)('PING')).toMatch(/refused/i);
    expect(others.map((client) => client.pipeline(LOGIN, 'INCR n')[1])).toEqual([1, 2]);
    heal();
    untilReady(world, [host]);
    expect(call(world, host, 'INCR', 'n')).toBe(3);
  });

  test('from the master alone sends them away too', () => {
    const world = formed(REFUSING);
    const [host] = othersThan(world.masters[0]);
    const client = clientOf(world, host);
    world.virtualWorld.network.partition([host], world.masters);
    world.until(() => client.isClosed, 5000);
    expect(connect(world, host)('PING')).toMatch(/refused/i);
  });

  test('lets them wait by default', () => {
    const world = formed();
    const client = clientOf(world, 'a');
    const heal = world.virtualWorld.network.partition(['a'], ['b', 'c']);
    world.advance(5000);
    client.send(LOGIN, 'INCR n');
    heal();
    expect(client.take(2)).toEqual(['OK', 1]);
  });
});
