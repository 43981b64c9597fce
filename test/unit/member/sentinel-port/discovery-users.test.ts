/** Applications find the master without the operators' password. The time is virtual. */
import { expect, test } from 'vitest';
import { PASSWORD, ServedWorld } from '../../../simulator/serve/served-world.js';
import { call, connect, formed, restart, THREE, untilReady } from '../../../support/served-calls.js';
import { eventsAt, SENTINEL_PORT } from '../../../support/served-discovery.js';

const WITH_WITNESS = { members: ['a', 'b'], witnesses: ['c'] };
const QUERY = ['SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'mymaster'];
const ALLOWED = [
  'PING',
  'ROLE',
  'INFO',
  'HELLO 2',
  'CLIENT SETNAME app',
  'CLIENT SETINFO lib-name x',
  'SENTINEL MASTERS',
  ...['MASTER', 'REPLICAS', 'SLAVES', 'SENTINELS'].map((name) => `SENTINEL ${name} mymaster`),
  'PSUBSCRIBE *',
];
const DENIED = [
  ...[
    'FAILOVER mymaster',
    'SET mymaster parallel-syncs 1',
    'RESET *',
    'CONFIG GET *',
    'FLUSHCONFIG',
    'INFO-CACHE mymaster',
    'IS-MASTER-DOWN-BY-ADDR a 16379 0 *',
  ].map((line) => `SENTINEL ${line}`),
  ...[
    'ACL LIST',
    'ACL GETUSER default',
    'ACL SETUSER x',
    'CLIENT LIST',
    'CLIENT KILL TYPE normal',
    'SHUTDOWN',
    'PUBLISH __sentinel__:hello x',
  ],
];

function expectOnlyDiscovery(send: ReturnType<typeof connect>): void {
  expect(send(...QUERY)).toEqual(['a', '16379']);
  expect(DENIED.filter((line) => send(...line.split(' ')) !== 'NOPERM')).toEqual([]);
  expect(ALLOWED.filter((line) => /^(NOPERM|NOAUTH|ERR)/.test(String(send(...line.split(' ')))))).toEqual([]);
}

function logins(world: ServedWorld, password: string) {
  return [
    ...new Set(THREE.members.map((host) => connect(world, host, SENTINEL_PORT)('AUTH', 'shop', password))),
  ];
}

test.each(['+@all', '-@all'])('a user with %s may discover at each member, and nothing else', (rights) => {
  const world = formed(WITH_WITNESS);
  call(world, 'a', 'ACL', 'SETUSER', 'shop', 'on', '>word', rights);
  restart(world, 'b', WITH_WITNESS);
  for (const host of 'abc') {
    const send = connect(world, host, SENTINEL_PORT);
    expect([send(...QUERY), send('AUTH', 'shop', 'wrong'), send('AUTH', 'shop', 'word')]).toEqual([
      'NOAUTH',
      'WRONGPASS',
      'OK',
    ]);
    expectOnlyDiscovery(send);
  }
});

test.each(['DELUSER shop', 'SETUSER shop off'])('ACL %s ends its access at all ports', (line) => {
  const world = formed(WITH_WITNESS);
  call(world, 'a', 'ACL', 'SETUSER', 'shop', 'on', '>old');
  const streams = THREE.members.map((host) => eventsAt(world, host, 'shop', 'old'));
  call(world, 'a', 'ACL', 'SETUSER', 'shop', '<old', '>new');
  expect([logins(world, 'old'), logins(world, 'new'), streams.flat()]).toEqual([['WRONGPASS'], ['OK'], []]);
  call(world, 'a', 'ACL', ...line.split(' '));
  expect(streams.flat()).toEqual(['closed', 'closed', 'closed']);
  expect(logins(world, 'new')).toEqual(['WRONGPASS']);
});

test('the users of --config count, also at a witness without that file', () => {
  const world = new ServedWorld();
  for (const host of 'ab') world.start(host, { directives: ['user shop on >word +get'], ...WITH_WITNESS });
  world.start('c', WITH_WITNESS);
  untilReady(world, THREE.members);
  expect(logins(world, 'word')).toEqual(['OK']);
  call(world, 'a', 'ACL', 'DELUSER', 'shop');
  expect(logins(world, 'word')).toEqual(['WRONGPASS']);
  expect(world.adminCommand('a', 'revert', 'user shop')).toBeNull();
  expect(logins(world, 'word')).toEqual(['OK']);
  for (const host of 'ab') restart(world, host, WITH_WITNESS);
  expect(logins(world, 'word')).toEqual(['WRONGPASS']);
});

test('a member that is cut off serves no user, because it would miss a revocation', () => {
  const world = formed();
  call(world, 'a', 'ACL', 'SETUSER', 'shop', 'on', '>word');
  const events = eventsAt(world, 'c', 'shop', 'word');
  const send = connect(world, 'c', SENTINEL_PORT);
  send('AUTH', 'shop', 'word');
  const heal = world.virtualWorld.network.partition(['c'], ['a', 'b']);
  world.advance(4000);
  expect([send(...QUERY), events.at(-1)]).toEqual(['LOADING', 'closed']);
  heal();
  world.advance(4000);
  expect(send(...QUERY)).toEqual(['a', '16379']);
});

test('--discovery-without-password opens discovery alone', () => {
  const world = formed({ isDiscoveryOpen: true, ...THREE });
  expectOnlyDiscovery(connect(world, 'b', SENTINEL_PORT));
  for (const port of [6379, 16379]) expect(connect(world, 'a', port)('GET', 'key')).toBe('NOAUTH');
  const send = connect(world, 'b', SENTINEL_PORT);
  const failOver = () => send('SENTINEL', 'FAILOVER', 'mymaster');
  expect([send('AUTH', 'wrong'), failOver(), send('AUTH', PASSWORD), failOver()]).toEqual([
    'WRONGPASS',
    'NOPERM',
    'OK',
    'OK',
  ]);
});
