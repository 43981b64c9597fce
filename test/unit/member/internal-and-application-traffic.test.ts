import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { infoFields } from '../../../src/client/info.js';
import { addressOf, parseMemberName } from '../../../src/member/model/member-list.js';
import { PASSWORD, type ServedWorld } from '../../simulator/serve/served-world.js';
import { connect, formed, LIMIT_MS } from '../../support/served-calls.js';

const PROXY_PORT = addressOf(parseMemberName('a'), 'proxy').port;
const IDLE_MS = 3000;
const NINE = [...'abcdefghi'];

let worlds: Record<'group' | 'cluster', ServedWorld>;

beforeAll(() => {
  worlds = { group: formed(), cluster: formed({ members: NINE, isCluster: true }) };
});

function loggedIn(world: ServedWorld, host: string, port = 6379): ReturnType<typeof connect> {
  const ask = connect(world, host, port);
  expect(ask('AUTH', PASSWORD)).toBe('OK');
  onTestFinished(() => void ask('QUIT'));
  return ask;
}

/** Sends commands, and collects all that arrives after their replies. */
function listen(world: ServedWorld, host: string, port: number, command: string): () => string {
  const { network } = world.virtualWorld.createProcess(`listener-${command.split(' ')[0]}-${world.nowMs}`);
  let text = '';
  const ignore = (): void => undefined;
  const connection = network.connect(
    { host: world.virtualWorld.host(host).address, port },
    {},
    {
      onConnect: () => void connection.write(Buffer.from(`AUTH ${PASSWORD}\r\n${command}\r\n`)),
      onData: (chunk) => void (text += chunk.toString()),
      onDrain: ignore,
      onEnd: ignore,
      onClose: ignore,
    },
  );
  world.until(() => /^\+OK\r\n[+*]/.test(text), LIMIT_MS);
  onTestFinished(() => connection.destroy());
  text = '';
  return () => text;
}

describe.each([
  ['the proxy of a group', 'group', 6379, true],
  ['a master in a cluster', 'cluster', 6379, true],
  ['a replica in a cluster', 'cluster', 6379, false],
  ['the proxy of a cluster', 'cluster', PROXY_PORT, true],
] as const)('at %s', (_, kind, port, isMaster) => {
  test('an operator sees applications, and nothing of the members', () => {
    const world = worlds[kind];
    const shards = port === PROXY_PORT ? 3 : 1;
    const host = NINE.find((each) => world.masters.includes(each) === isMaster)!;
    const ask = loggedIn(world, host, port);
    expect(ask('CONFIG', 'SET', 'slowlog-log-slower-than', '0')).toBe('OK');
    expect(ask('CONFIG', 'RESETSTAT')).toBe('OK');
    expect(ask('SLOWLOG', 'RESET')).toBe('OK');
    world.virtualWorld.advance(IDLE_MS);

    const info = infoFields(ask('INFO', 'everything'));
    // The proxy of a cluster logs its client in again for a command to all shards.
    const logins = Number(/calls=(\d+)/.exec(info.get('cmdstat_auth') ?? '')?.[1] ?? 0);
    expect(logins).toBeLessThanOrEqual(shards - 1);
    expect([...info.keys()].filter((name) => /^(cmd|error)stat_(?!auth)/.test(name)).sort()).toEqual([
      'cmdstat_config|resetstat',
      'cmdstat_slowlog|reset',
    ]);
    expect(Object.fromEntries(info)).toMatchObject({
      total_commands_processed: String(2 * shards + logins),
      total_connections_received: String(logins),
      instantaneous_ops_per_sec: '0',
      connected_clients: '1',
      blocked_clients: '0',
      pubsub_channels: '0',
    });
    expect(Number(info.get('total_net_input_bytes'))).toBeLessThan(200 + 400 * logins);
    expect(JSON.stringify(ask('SLOWLOG', 'GET', '-1'))).not.toMatch(/ROLE|REPLCONF|PING|CLUSTER|HELLO/);
    expect(ask('PUBSUB', 'CHANNELS')).toEqual([]);
    expect(ask('CLIENT', 'LIST')).toMatch(/^id=.* cmd=client\|list .*\n$/);
    expect(ask('CLIENT', 'KILL', 'USER', 'vedette-member')).toBe(0);
    expect(ask('CLIENT', 'KILL', 'TYPE', 'normal')).toBe(0);

    const messages = listen(world, host, port, 'PSUBSCRIBE *');
    const commands = listen(world, host, port, 'MONITOR');
    world.virtualWorld.advance(IDLE_MS);
    expect([messages(), commands()]).toEqual(['', '']);
    ask('PING');
    world.until(() => commands().includes('"PING"'), LIMIT_MS);
  });
});

test('neither a name nor a user of its own hides an application', () => {
  const ask = loggedIn(worlds.group, 'a');
  expect(ask('INFO', 'errorstats')).not.toContain('NOAUTH');
  expect(ask('ACL', 'SETUSER', 'vedette-mine', 'on', 'nopass', '+@all')).toBe('ERR');
  expect(ask('AUTH', 'vedette-observer', PASSWORD)).toBe('WRONGPASS');
  expect(ask('CLIENT', 'SETNAME', 'vedette-observer')).toBe('OK');
  expect(ask('CLIENT', 'LIST')).toContain('name=vedette-observer');
  expect(ask('INFO', 'errorstats')).toContain('errorstat_WRONGPASS:count=1');
  expect(ask('CLIENT', 'LIST', 'TYPE', 'replica')).toMatch(/^(id=.* flags=S .*\n){2}$/);
});

test('a hand-over reaches only the patterns that name its channel', () => {
  const world = worlds.cluster;
  const host = NINE.find((each) => !world.masters.includes(each))!;
  const all = listen(world, host, 6379, 'PSUBSCRIBE *');
  const named = listen(world, host, 6379, 'PSUBSCRIBE __vedette__:*');
  expect(loggedIn(world, host)('CLUSTER', 'FAILOVER')).toBe('OK');
  world.until(() => world.masters.includes(host) && named() !== '', LIMIT_MS);
  expect(all()).toBe('');
});
