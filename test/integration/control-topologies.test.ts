/** The control of `vedette up` with the other topologies and engines, its ports, and its use from another machine. */
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ControlledTopology, runProgram, VEDETTE } from '../support/controlled-topology.js';
import { oracleProgram } from '../support/oracles.js';
import { needs } from '../support/programs.js';

needs('posix', 'loopback-addresses');

const LONG = { timeout: 300_000 };
const env = { ...process.env, PATH: [dirname(VEDETTE), process.env.PATH].join(delimiter) };

function temporaryFile(name: string, text: string): string {
  const directory = mkdtempSync(join(tmpdir(), 'vedette-control-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, name), text);
  return join(directory, name);
}

async function start(...args: string[]): Promise<ControlledTopology> {
  const topology = await ControlledTopology.start(...args);
  onTestFinished(async () => void (await topology.stop()));
  return topology;
}

async function cli(address: string, ...args: string[]): Promise<string> {
  const words = ['-c', '-u', `redis://${address}`, ...args];
  return (await runProgram('vedette-cli', words, { ...env, REDISCLI_AUTH: 'secret' })).output.trim();
}

test.each([
  ['cluster'],
  ['cluster --engine redis'],
  ['sentinel --engine valkey'],
  ['serve'],
  ['serve --shards 2'],
])('up %s takes a file, a partition, a switchover, a kill and a reset', LONG, async (words) => {
  if (words.includes('redis')) needs('redis');
  if (words.includes('valkey')) needs('valkey9');
  const valkey = words.includes('valkey') ? ['--stock-bin', dirname(oracleProgram('valkey9', 'server'))] : [];
  const config = temporaryFile(
    'redis.conf',
    'requirepass secret\nmasterauth secret\nport 1\nrdb-dialect redis\n',
  );
  const topology = await start(
    ...words.split(' '),
    ...valkey,
    '--port',
    '0',
    '--link-faults',
    '--config',
    config,
  );
  if (words.includes('engine'))
    expect(topology.startupStderr).toMatch(/does\s+not\s+know\s+them:\s+rdb-dialect/);
  const { variables } = await topology.call('topology');
  const entry = variables.VEDETTE_PROXY ?? variables.VEDETTE_MASTER ?? variables.VEDETTE_NODES.split(',')[0];
  const list = variables.VEDETTE_MEMBERS ?? variables.VEDETTE_SENTINELS ?? variables.VEDETTE_NODES;
  expect(await runProgram(VEDETTE, ['discover', list], { ...env, REDISCLI_AUTH: 'secret' })).toMatchObject({
    status: 0,
  });
  expect(await cli(entry, 'INCR', 'key')).toBe('1');
  await topology.call('wait-until-settled');

  const target = 'master:key';
  const [first] = (await topology.call('partition', { target })).members;
  const { master: second } = await topology.call('wait-for-failover', { timeoutMs: 90_000 });
  expect(second.name).not.toBe(first.name);
  expect(await cli(second.address, 'INCR', 'key')).toBe('2');
  await topology.call('heal');
  await topology.call('wait-until-settled', { timeoutMs: 90_000 });
  expect((await topology.call('switchover', { target, timeoutMs: 90_000 })).master.name).not.toBe(
    second.name,
  );
  await topology.call('kill', { target });

  await topology.call('reset');
  expect(await cli(entry, 'INCR', 'key')).toBe('1');
  await topology.call('reset');
  expect(await cli(entry, 'EXISTS', 'key')).toBe('0');
});

test('a directory keeps the logins of a file, refuses another file, and is never reset', LONG, async () => {
  const config = temporaryFile('redis.conf', 'requirepass secret\n');
  const args = [
    'up',
    'sentinel',
    '--replicas',
    '1',
    '--sentinels',
    '1',
    '--port',
    '0',
    '--dir',
    `${config}.d`,
  ];
  const count = 'vedette-cli -p $VEDETTE_MASTER_PORT INCR key';
  const up = (...more: string[]) => runProgram(VEDETTE, [...args, ...more], env);
  expect(await up('--config', config, '--link-faults', '--exec', count)).toMatchObject({ output: '1\n' });
  expect(await up('--config', config, '--exec', `${count}; vedette control reset`)).toMatchObject({
    output: '2\n',
    errors: expect.stringContaining('would delete the data that --dir keeps'),
  });
  expect(await up('--exec', `${count}; vedette control partition master`)).toMatchObject({
    output: '3\n',
    errors: expect.stringContaining('Start it with --link-faults'),
  });
  writeFileSync(config, 'requirepass other\n');
  expect((await up('--config', config, '--exec', count)).errors).toContain('another configuration');
});

test.each([
  ['sentinel', 26_380, 'VEDETTE_SENTINELS'],
  ['cluster', 7001, 'VEDETTE_NODES'],
  ['serve', 6380, 'VEDETTE_MEMBERS'],
])('up %s --exec takes free ports if port %d is in use', LONG, async (kind, port, variable) => {
  // If another program has the port, the test is as good.
  const other = createServer((socket) => socket.destroy()).listen(port, '127.0.0.1');
  onTestFinished(() => void other.close());
  await Promise.allSettled([once(other, 'listening')]);
  const { status, output } = await runProgram(VEDETTE, ['up', kind, '--exec', `echo $${variable}`], env);
  expect([status, output]).toEqual([0, expect.stringMatching(/^127\.0\.0\.1:\d+,/)]);
  expect(output).not.toContain(`:${port}`);
});

test.each([
  ['sentinel', 'vedette discover 192.0.2.1:26379'],
  ['cluster', 'vedette discover 192.0.2.1:7001 --key key'],
  ['serve', 'vedette discover 192.0.2.1:6379'],
])('up %s with an announced host is usable from another network namespace', LONG, async (kind, discover) => {
  needs('namespaces');
  const outside = temporaryFile(
    'outside.sh',
    `export VEDETTE_CONTROL_URL=192.0.2.1:9900
    vedette-cli -u redis://$(${discover}) INCR key
    vedette control wait-until-settled
    vedette control partition master:key > /dev/null
    vedette control wait-for-failover > /dev/null
    vedette control heal
    vedette control wait-until-settled --timeout 90s
    vedette-cli -u redis://$(${discover}) INCR key`,
  );
  const script = `
    ip link set lo up
    unshare --net sleep 300 & other=$!
    trap 'kill $other' EXIT
    until [ "$(readlink /proc/$other/ns/net)" != "$(readlink /proc/self/ns/net)" ]; do :; done
    ip link add inner type veth peer name outer netns $other
    ip address add 192.0.2.1/24 dev inner
    ip link set inner up
    nsenter -t $other -n sh -ec 'ip address add 192.0.2.2/24 dev outer; ip link set outer up'
    until ip link show inner | grep -q 'state UP'; do :; done
    vedette up ${kind} --announce-host 192.0.2.1 --control-port 9900 --exec "nsenter -t $other -n sh -e ${outside}"`;
  const args = ['--map-root-user', '--net', 'sh', '-ec', script];
  expect(await runProgram('unshare', args, { ...env, VEDETTE_CONTROL_TOKEN: 'chosen' })).toEqual({
    status: 0,
    output: '1\n2\n',
    errors: expect.stringMatching(/^Warning: other machines can connect[^\n]*\n$/),
  });
});
