/** `vedette up sentinel` with files from production, controlled over HTTP and by `vedette control`. */
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { parseAddress } from '../../src/client/address.js';
import { ClientConnection } from '../../src/client/connection.js';
import { fieldsOf } from '../../src/client/reply.js';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import { ControlledTopology } from '../support/controlled-topology.js';
import { needs } from '../support/programs.js';

needs('posix', 'loopback-addresses');

const platform = createNodePlatform();
const APP = { username: 'app', password: 'app-secret' };
const LIMIT_MS = 120_000;
/** Stands for every machine that the files name. */
const production = createServer((socket) => void (contacts++, socket.destroy()));
let contacts = 0;
let directory: string;
let filesAtStart: unknown;
let topology: ControlledTopology;
let variables: Readonly<Record<string, string>>;

function filesNow(): unknown {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' }).map((name) => {
    const status = statSync(join(directory, name));
    return [name, status.mtimeMs, status.isFile() && readFileSync(join(directory, name), 'utf8')];
  });
}

async function connect(address: string, login: object = APP): Promise<ClientConnection> {
  const connection = await ClientConnection.connect(platform, { address: parseAddress(address)!, ...login });
  onTestFinished(() => connection.close());
  return connection;
}

beforeAll(async () => {
  await once(production.listen(0, '127.0.0.1'), 'listening');
  const { port } = production.address() as AddressInfo;
  directory = mkdtempSync(join(tmpdir(), 'vedette-production-'));
  mkdirSync(join(directory, 'data'));
  const write = (name: string, ...lines: string[]): string => {
    writeFileSync(join(directory, name), `${lines.join('\n')}\n`, { mode: 0o755 });
    return join(directory, name);
  };
  const script = write('notify.sh', '#!/bin/sh', `touch ${directory}/data/script-has-run`);
  const common = [
    `port ${port}`,
    'daemonize yes',
    ...['logfile', 'pidfile', 'unixsocket'].map((name) => `${name} ${directory}/data/${name}`),
    `dir ${directory}/data`,
  ];
  const users = write(
    'users.acl',
    'user default off',
    'user app on >app-secret ~* +@all',
    'user link on >link-secret ~* &* +@all',
  );
  const config = write(
    'redis.conf',
    ...common,
    `include ${write('site.conf', `replicaof 127.0.0.1 ${port}`, `replica-announce-port ${port}`, 'maxmemory 77mb')}`,
    ...[
      `aclfile ${users}`,
      'masteruser link',
      'masterauth link-secret',
      'appendonly yes',
      'dbfilename ../../dump.rdb',
    ],
  );
  const sentinelConfig = write(
    'sentinel.conf',
    ...common,
    'requirepass sentinel-secret',
    ...[
      `monitor shop 127.0.0.1 ${port} 2`,
      ...['down-after-milliseconds shop 2000', 'failover-timeout shop 7000'],
      ...['auth-user shop link', 'auth-pass shop link-secret', `announce-port ${port}`],
      ...[`known-replica shop 127.0.0.1 ${port}`, `known-sentinel shop 127.0.0.1 ${port} ${'a'.repeat(40)}`],
      ...[`notification-script shop ${script}`, `client-reconfig-script shop ${script}`],
    ].map((line) => `sentinel ${line}`),
  );
  filesAtStart = filesNow();
  const files = ['--config', config, '--sentinel-config', sentinelConfig];
  topology = await ControlledTopology.start('sentinel', '--port', '0', '--link-faults', ...files);
  ({ variables } = await topology.call('topology'));
}, LIMIT_MS);

afterAll(async () => {
  await topology?.stop();
  production.close();
  rmSync(directory, { recursive: true });
});

test("the members have the files' settings and users, and the command says what it has replaced", async () => {
  const master = await connect(variables.VEDETTE_MASTER);
  expect(await master.call('CONFIG', 'GET', 'maxmemory')).toEqual(['maxmemory', String(77 * 2 ** 20)]);
  await expect((await connect(variables.VEDETTE_MASTER, {})).call('GET', 'a')).rejects.toThrow('NOAUTH');
  await expect(master.call('ACL', 'SAVE')).rejects.toThrow();
  await master.call('CONFIG', 'REWRITE');
  await master.call('SAVE');
  const sentinel = await connect(variables.VEDETTE_SENTINELS.split(',')[0], { password: 'sentinel-secret' });
  expect(Object.fromEntries(fieldsOf(await sentinel.call('SENTINEL', 'MASTER', 'shop'))!)).toMatchObject({
    quorum: '2',
    'down-after-milliseconds': '2000',
    'failover-timeout': '7000',
  });
  expect(topology.startupStderr).toMatch(
    /replaced[^]*logfile[^]*replicaof[^]*left\s+out[^]*notification-script/,
  );
  expect(statSync(join(variables.VEDETTE_DIRECTORY, 'server-1')).mode & 0o077).toBe(0);
});

test('a request needs the token, and a wrong one is explained', async () => {
  expect((await topology.request('kill', { target: 'master' }, 'wrong')).status).toBe(401);
  expect((await topology.request('timeline', undefined, '')).status).toBe(401);
  expect(topology.url).toMatch(/^http:\/\/127\.0\.0\.1:/);
  for (const [name, body, status, message] of [
    ['kill', {}, 400, 'The field target is missing'],
    ['kill', '{', 400, 'not JSON'],
    ['kill', { member: 'master', target: 'master' }, 400, 'There is no field member'],
    ['kill', { target: ['master', 'server-9'] }, 400, "There is no member 'server-9'"],
    ['delay', { target: 'master', delayMs: -1 }, 400, 'delayMs must be'],
    ['resume', { target: 'master' }, 409, 'server-1 is not paused'],
    ['wait-for-failover', { timeoutMs: 0 }, 409, 'the master is still server-1'],
    ['kill', undefined, 405, 'needs POST'],
    ['constructor', {}, 404, 'no such request'],
  ] as const) {
    const response = await topology.request(name, body);
    expect([response.status, await response.text()]).toEqual([status, expect.stringContaining(message)]);
  }
  expect((await topology.call('topology')).members.every(({ state }) => state === 'running')).toBe(true);
});

test('a delay and lost replies are in effect when their requests return', async () => {
  const master = await connect(variables.VEDETTE_MASTER);
  await topology.call('delay', { target: 'clients', delayMs: 100 });
  const startMs = performance.now();
  await master.call('PING');
  expect(performance.now() - startMs).toBeGreaterThan(190);
  await topology.call('heal');
  const { address } = (await topology.call('topology')).members[1];
  const replica = await connect(address);
  const name = (await topology.call('drop-replies', { target: 'replica' })).members[0].name;
  const unanswered = replica.call('CONFIG', 'SET', 'maxmemory', '1gb').catch(() => 'reset');
  const direct = await connect(address.replace('127.0.0.1', '127.0.1.2'));
  await expect.poll(() => direct.call('CONFIG', 'GET', 'maxmemory')).toEqual(['maxmemory', String(2 ** 30)]);
  await topology.call('heal');
  expect([name, await unanswered]).toEqual(['server-2', 'reset']);
});

test(
  'no fault blocks the control, and a reset restores the whole topology',
  { timeout: LIMIT_MS },
  async () => {
    await (await connect(variables.VEDETTE_MASTER)).call('SET', 'key', 'value');
    await topology.call('wait-until-settled');
    const failover = topology.call('wait-for-failover', { timeoutMs: LIMIT_MS });
    expect(await topology.command('partition', 'master', 'clients')).toMatchObject({
      status: 0,
      output: expect.stringContaining('server-1'),
    });
    const { master } = await failover;
    expect(master.name).not.toBe('server-1');
    await topology.call('pause', { target: 'sentinel' });
    expect((await topology.call('kill', { target: 'master' })).members).toEqual([
      { ...master, state: 'down' },
    ]);
    const steps = (await topology.call('timeline')).timeline.map(({ fault, event }) => fault ?? event);
    expect(steps).toEqual(expect.arrayContaining(['partition', '+odown', 'pause', 'kill']));

    await topology.call('reset');
    expect((await topology.call('topology')).members.map(({ role, state }) => `${role} ${state}`)).toEqual(
      ['master', 'replica', 'replica', 'sentinel', 'sentinel', 'sentinel'].map((role) => `${role} running`),
    );
    expect((await topology.call('timeline')).timeline.filter(({ fault }) => fault !== undefined)).toEqual([]);
    expect(await (await connect(variables.VEDETTE_MASTER)).call('DBSIZE')).toBe(0);
  },
);

test('after all this, nothing that the files name was contacted, written or run', () => {
  expect(contacts).toBe(0);
  expect(filesNow()).toEqual(filesAtStart);
});
