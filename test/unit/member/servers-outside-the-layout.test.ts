/** Servers outside the layout get neither into the cluster bus nor a password, in virtual time. */
import { describe, expect, test } from 'vitest';
import { infoFields } from '../../../src/client/info.js';
import { readServer } from '../../../src/operations/backup/taking/server-state.js';
import type { SourceConnections } from '../../../src/operations/backup/taking/source-connections.js';
import { statusAt } from '../../simulation/verdict/served-experiment.js';
import { PASSWORD, type ServedOptions } from '../../simulator/serve/served-world.js';
import { call, connect, formed, LIMIT_MS, THREE } from '../../support/served-calls.js';
import { addExternalReplica, untilFollowing } from '../../support/served-discovery.js';
import { callShard } from '../../support/sharded-group.js';
import { meetMember, startUnauthenticatedNode } from '../../support/unauthenticated-node.js';

const LOGINS = /cmdstat_(auth|hello)/;
const TWO_SHARDS = { ...THREE, shardCount: 2 };

describe.each<[string, ServedOptions]>([
  ['--shards', TWO_SHARDS],
  ['--cluster', { members: [...'abcdefghi'], isCluster: true }],
])('with %s', (_, options) => {
  const isSharded = options.shardCount !== undefined;

  test('a node with all slots and a greater epoch gets no gossip, slot or login after CLUSTER MEET', async () => {
    const world = formed(options);
    const ask = connect(world, 'b', isSharded ? 6379 : 7379);
    ask('AUTH', PASSWORD);
    ask('SET', 'key', 'value');
    const stranger = startUnauthenticatedNode(world);
    stranger('CLUSTER', 'SET-CONFIG-EPOCH', '1000');
    stranger('CLUSTER', 'ADDSLOTSRANGE', '0', '16383');
    expect(meetMember(world, stranger, 'a', isSharded)).toBe('OK');
    world.advance(3000);
    ask('PUBLISH', 'channel', 'message');
    expect((await statusAt(world, 'a')).health).toBe('healthy');
    expect(ask('GET', 'key')).toBe('value');
    expect(stranger('CLUSTER', 'INFO')).toContain('cluster_stats_messages_received:0');
    expect(stranger('INFO', 'commandstats')).not.toMatch(LOGINS);
    const { view } = world.serverOf('a', isSharded ? 1 : undefined)!.cluster!;
    expect([view.nodeCount, view.usesShardElections]).toEqual([isSharded ? 6 : 9, true]);
  });
});

test('no client reads or changes the secrets of the bus', () => {
  const world = formed(TWO_SHARDS);
  const config = (...words: string[]) => callShard(world, 'a', 1, 'CONFIG', ...words);
  expect(config('GET', 'cluster-bus-secrets')).toEqual([]);
  expect(config('SET', 'cluster-bus-secrets', '')).toBe('ERR');
  expect(config('SET', 'cluster-bus-secrets-optional', 'yes')).toBe('ERR');
});

test('a rotation of the secret changes that of the bus, and breaks none of its links', () => {
  const world = formed(TWO_SHARDS);
  world.advance(3000);
  const { server, cluster } = world.serverOf('a', 1)!;
  const [links, before] = [[...cluster!.bus.links()], server.config.values['cluster-bus-secrets']];
  expect(world.adminCommand('b', 'rotate-secret')).toBeNull();
  world.until(() => !server.config.values['cluster-bus-secrets'].includes(before), LIMIT_MS);
  world.advance(1000);
  expect(links.filter(({ isOpen }) => isOpen)).toHaveLength(10);
});

describe('an external replica', () => {
  function withExternal() {
    const world = formed();
    addExternalReplica(world, 'x');
    untilFollowing(world, 'x', 'a');
    world.advance(2000);
    return { world, commandsAtReplica: () => connect(world, 'x')('INFO', 'commandstats') };
  }

  test.each([[[]], [['b', 'c']]])('gets no login from `status` while %j hang', async (hanging) => {
    const { world, commandsAtReplica } = withExternal();
    const { causes } = await statusAt(world, 'a', hanging);
    expect(causes.map(({ title }) => title)).toContain(
      'A server outside the member list is replicating the data',
    );
    expect(commandsAtReplica()).not.toMatch(LOGINS);
  });

  test('gets no login from the replica port of a sidecar', () => {
    const { world, commandsAtReplica } = withExternal();
    const front = world.startSidecarProxy('front', THREE, { proxy: { replicaPort: 6380 } });
    world.until(() => front.isReady, LIMIT_MS);
    call(world, 'a', 'SET', 'key', 'value');
    world.advance(3000);
    const ask = connect(world, 'front', 6380);
    ask('AUTH', PASSWORD);
    expect([ask('GET', 'key'), (ask('ROLE') as string[])[0]]).toEqual(['value', 'slave']);
    expect(commandsAtReplica()).not.toMatch(LOGINS);
  });

  test('is no source of a backup', async () => {
    const { world } = withExternal();
    const ask = connect(world, 'a', 16379);
    ask('AUTH', PASSWORD);
    const info = (_: unknown, sections: string[]) => Promise.resolve(infoFields(ask('INFO', ...sections)));
    const { replicas } = await readServer({ info } as unknown as SourceConnections, {
      host: 'a',
      port: 16379,
    });
    expect(replicas.map(({ host }) => host).sort()).toEqual(['b', 'c']);
  });
});
