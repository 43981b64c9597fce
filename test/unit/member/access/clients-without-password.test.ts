/** `--clients-without-password` */
import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import { DIRECTORY, PASSWORD } from '../../../simulator/serve/served-world.js';
import { statusAt } from '../../../simulation/verdict/served-experiment.js';
import { call, connect, formed, LIMIT_MS, restart, THREE } from '../../../support/served-calls.js';

const OPEN = { ...THREE, isOpenToClients: true };

test('clients need no password at members, at a further proxy and at the port for Sentinel clients', () => {
  const world = formed(OPEN);
  const front = world.startSidecarProxy('p', THREE);
  world.until(() => front.isReady, LIMIT_MS);
  const clients = ['b', 'p'].map((host) => connect(world, host));
  expect(clients.map((ask) => ask('INCR', 'n'))).toEqual([1, 2]);
  expect(connect(world, 'b', 26379)('SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'mymaster')).toEqual([
    'a',
    '16379',
  ]);
  expect(connect(world, 'a', 16379)('GET', 'n')).toBe('2');
  for (const port of [6379, 16379, 26379]) expect(connect(world, 'b', port)('AUTH', PASSWORD)).toBe('OK');
  world.kill('a');
  expect(clients.map((ask) => ask('INCR', 'n'))).toEqual([3, 4]);
});

test('clients of a cluster need no password', () => {
  const options = { ...OPEN, members: 'abcdefghi'.split(''), isCluster: true };
  const world = formed(options);
  const front = world.startSidecarProxy('p', options);
  world.until(() => front.isReady, LIMIT_MS);
  const ask = connect(world, 'p');
  expect([...['a', 'b', 'c'].map((key) => ask('INCR', key)), ask('DBSIZE')]).toEqual([1, 1, 1, 3]);
  expect(connect(world, 'a')('CLUSTER', 'INFO')).toContain('cluster_state:ok');
});

test('members and orders need the password', () => {
  const world = formed(OPEN);
  world.start('d', { ...OPEN, members: [...OPEN.members, 'd'] }, []);
  world.advance(2000);
  expect(world.machine('d').member!.report.group).toBeNull();
  expect(world.conditionsOf('d').join()).toContain('authentication failed');
  expect(world.adminCommand('a', 'rotate-secret', undefined, 'mistyped')).toMatch(/^WRONGPASS/);
});

test("a client sees no login of the members, and cannot change the members' users", () => {
  const world = formed({ ...OPEN, directives: ['slowlog-log-slower-than 0', 'slowlog-max-len 10000'] });
  call(world, 'a', 'PING');
  expect(world.adminCommand('a', 'rotate-secret')).toBeNull();
  world.advance(4000);
  const file = (name: string): string =>
    world.virtualWorld.host('a').disk.text(`${DIRECTORY}/member/${name}`)!;
  const secrets = [
    createHash('sha256').update(PASSWORD).digest('hex'),
    /"secret": ?"(\w+)"/.exec(file('member.json'))![1],
    world.serverOf('a')!.server.config.values.masterauth,
  ];
  for (const port of [6379, 26379]) {
    const ask = connect(world, 'a', port);
    const questions = [
      'ACL LIST',
      'CONFIG GET *',
      'SLOWLOG GET -1',
      'INFO everything',
      'SENTINEL CONFIG GET *',
    ];
    const shown = JSON.stringify(questions.map((line) => ask(...line.split(' '))));
    expect(shown).toContain('user default on nopass');
    expect(secrets.filter((secret) => shown.includes(secret))).toEqual([]);
    expect(ask('ACL', 'SETUSER', 'vedette-proxy', 'nopass')).toBe('ERR');
    expect(ask('AUTH', 'vedette-proxy', PASSWORD)).toBe('WRONGPASS');
  }
});

test('a running group opens and closes, the status tells, and only the right password outlasts that', async () => {
  const world = formed();
  const front = world.startSidecarProxy('p', THREE);
  world.until(() => front.isReady, LIMIT_MS);
  const seen = async (): Promise<string> => {
    world.advance(2000);
    const { health, causes } = await statusAt(world, 'a');
    return [health, ...causes.map(({ title }) => title)].join('\n');
  };
  const right = connect(world, 'p');
  right('AUTH', PASSWORD);
  for (const value of ['no', 'yes']) expect(right('CONFIG', 'SET', 'protected-mode', value)).toBe('OK');
  restart(world, 'a', OPEN);
  expect(await seen()).toMatch(/^at-risk.*Only some members/s);
  for (const host of ['b', 'c']) restart(world, host, OPEN);
  expect(await seen()).toMatch(/^healthy.*Clients need no password/s);
  const [wrong, none] = [connect(world, 'p'), connect(world, 'p')];
  wrong('AUTH', 'mistyped');
  expect([right, wrong, none].map((ask) => ask('INCR', 'n'))).toEqual([1, 2, 3]);

  for (const host of THREE.members) restart(world, host, THREE);
  for (const ask of [wrong, none]) expect(ask('INCR', 'n')).toBeTypeOf('string');
  expect(right('INCR', 'n')).toBe(4);
  expect(await seen()).not.toContain('password');
});
