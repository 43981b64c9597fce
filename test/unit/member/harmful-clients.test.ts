/** Clients that stall a master of `vedette serve`, or use up its connections or its memory, in virtual time. */
import { describe, expect, test } from 'vitest';
import { ClientConnection } from '../../../src/client/connection.js';
import { ReplyError, type Reply } from '../../../src/client/reply.js';
import { processLimits } from '../../../src/member/model/process-limits.js';
import { makeHarmful } from '../../simulator/faults/harmful-commands.js';
import { ServedClient } from '../../simulator/serve/served-client.js';
import { PASSWORD, ServedWorld } from '../../simulator/serve/served-world.js';

const THREE = ['a', 'b', 'c'];
const LIMIT_MS = 20_000;
const MIB = 1024 * 1024;

function untilReady(world: ServedWorld, hosts = THREE): void {
  world.until(() => hosts.every((host) => world.isReady(host)), LIMIT_MS);
}

function formed(directives: string[] = [], members = THREE): ServedWorld {
  const world = new ServedWorld();
  for (const host of members) world.start(host, { members, directives });
  untilReady(world, members);
  for (const host of members)
    makeHarmful(world.serverOf(host)!.server, 'keys', () => world.killComponent(host, 'server'));
  return world;
}

let clientCount = 0;

/** The function waits for the reply. It shows an error by its text. */
function connect(world: ServedWorld, host: string, port = 6379) {
  const process = world.virtualWorld.createProcess(`client-${++clientCount}`);
  const connection = new ClientConnection(process, { address: { host, port } });
  const ask = (...args: string[]): Reply => {
    let outcome: Reply | undefined;
    connection.ask(args, (error, reply) => (outcome = error?.message ?? reply));
    world.virtualWorld.runUntil(() => outcome !== undefined, world.machines.size === 1 ? 90_000 : LIMIT_MS);
    return outcome instanceof ReplyError ? outcome.message : (outcome ?? null);
  };
  return { ask, login: ask('AUTH', PASSWORD), address: process.host.address };
}

describe('a command that stalls the master', () => {
  test.each([
    ['keys', ['KEYS', 'slow:600000']],
    ['eval', ['EVAL', "redis.call('INCR', 'n'); redis.call('KEYS', 'slow:600000')", '0']],
  ])(
    '(%s) costs one server, which is restarted, and the report names it with its client',
    (command, words) => {
      const world = formed();
      const [master] = world.masters;
      const others = THREE.map((host) => new ServedClient(world, host, () => [host]));
      const { ask, address } = connect(
        world,
        THREE.find((host) => host !== master)!,
      );
      world.advance(500);
      expect(ask(...words)).toMatch(/^STALLED /);
      const stalls = () =>
        THREE.map((host) => world.machine(host).member?.report.servers[0].stall?.outcome ?? []).flat();
      expect(stalls()).toEqual(['running']);
      world.until(() => stalls().includes('killed'), 10_000);
      world.advance(500);
      untilReady(world);
      expect(stalls()).toEqual(['killed']);
      expect(world.machine(master).member?.report.servers[0].stall).toMatchObject({
        command,
        client: expect.stringContaining(`${address}:`),
      });
      expect(ask('GET', 'n')).toBeNull();
      expect(others.flatMap(({ errors }) => errors)).toEqual([]);
    },
  );

  test('ends with a restart if the others are too few to replace the master', () => {
    const world = formed();
    const [replica, away] = THREE.filter((host) => !world.masters.includes(host));
    world.kill(away);
    const other = new ServedClient(world, 'list', () => [replica]);
    world.advance(4000);
    expect(connect(world, replica).ask('EVAL', "redis.call('KEYS', 'slow:600000')", '0')).toMatch(
      /^STALLED /,
    );
    const written = other.acknowledged.size;
    world.until(() => other.acknowledged.size > written, 5000);
    expect(other.errors).toEqual([]);
  });

  test('gets its result from a single member, unless it takes over a minute', () => {
    const world = formed([], ['a']);
    const { ask } = connect(world, 'a');
    ask('SET', 'key', 'kept');
    expect(ask('KEYS', 'slow:20000')).toEqual([]);
    world.advance(500);
    expect(ask('KEYS', 'slow:600000')).toMatch(/^STALLED /);
    expect(ask('GET', 'key')).toBe('kept');
  });
});

describe('a group whose clients have taken all connections', () => {
  test('lets a member return, and fails over', () => {
    const world = formed(['maxclients 40']);
    const [master] = world.masters;
    const [replica, away] = THREE.filter((host) => host !== master);
    const writer = new ServedClient(world, 'list', () => [replica]);
    world.terminate(away);
    world.advance(2000);
    for (const host of [master, replica]) {
      const sentinel = connect(world, host, 26379);
      expect(sentinel.login).toBe('OK');
      const logins = Array.from({ length: 41 }, () => connect(world, host, 16379).login);
      expect(logins.at(-1)).toBe('ERR max number of clients reached');
    }
    expect(connect(world, replica).login).toBe('ERR max number of clients reached');
    expect(writer.errors).toEqual([]);
    world.start(away);
    untilReady(world);
    world.kill(master);
    world.until(() => world.masters.length === 1, LIMIT_MS);
    world.start(master);
    untilReady(world);
  });
});

test('the backlog follows the maxmemory in force, until the operator chooses its size', () => {
  const { ask } = connect(formed(['maxmemory 64mb']), 'a');
  const backlogBytes = (): number => Number((ask('CONFIG', 'GET', 'repl-backlog-size') as string[])[1]);
  expect(backlogBytes()).toBe(4 * MIB);
  const sizes = ['16mb', '100gb'].map((limit) => (ask('CONFIG', 'SET', 'maxmemory', limit), backlogBytes()));
  expect(sizes).toEqual([MIB, 64 * MIB]);
  ask('CONFIG', 'SET', 'repl-backlog-size', '2mb');
  ask('CONFIG', 'SET', 'maxmemory', '64mb');
  expect(backlogBytes()).toBe(2 * MIB);
});

test.each([256, 1024, 4096, 65_535, 1_048_576])(
  'all visitors of a member fit into %i descriptors',
  (limit) => {
    const { proxyClients, peerConnections, httpConnections } = processLimits(limit, 2 ** 33);
    expect(2 * proxyClients + peerConnections + httpConnections + 96).toBeLessThanOrEqual(limit);
    expect(proxyClients).toBeGreaterThanOrEqual(Math.min(limit / 4, 10_000));
  },
);
