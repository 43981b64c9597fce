import { readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { isPortFree } from '../../src/apps/topologies/ports/port-availability.js';
import { FAULTS } from '../../src/apps/vedette/compare/settings.js';
import { runVedette } from '../../src/apps/vedette/program.js';
import { startSentinelTopology, type SentinelTopology } from '../../src/apps/topologies/sentinel-topology.js';
import { waitUntil } from '../../src/apps/topologies/wait.js';
import { clusterEngines } from '../support/cluster-engines.js';
import { platformInOneSession } from '../support/one-session.js';
import { freeFirstPort } from '../support/ports.js';
import { needsEngines } from '../support/programs.js';
import { ScriptedTerminal } from '../support/scripted-terminal.js';

const platform = platformInOneSession();

/** The first of three free ports for a master and two replicas; the ports 20000 above are free for the sentinels. */
const freeSentinelPort = (): Promise<number> => freeFirstPort(3, 20_000);

/** No line is longer than 80 columns, without its color codes. */
function expectFitting(output: string): void {
  const lines = output.replace(/\x1b\[[0-9;]*m/g, '').split('\n');
  expect(lines.filter((line) => line.length > 80)).toEqual([]);
}

function upSentinel(terminal: ScriptedTerminal, port: number, ...flags: string[]): Promise<number> {
  const args = ['up', 'sentinel', '--port', String(port), '--down-after', '500', ...flags];
  return runVedette(platform, terminal, args);
}

describe('vedette up sentinel', () => {
  test('--exec runs a command with the addresses in its environment, and exits with its status', async () => {
    const port = await freeSentinelPort();
    const file = join(tmpdir(), `vedette-test-${platform.random.hex(8)}`);
    const terminal = new ScriptedTerminal(false);
    const command = `env | grep ^VEDETTE_ > ${file}; bin/vedette-cli -p $VEDETTE_MASTER_PORT ping >> ${file}; exit 7`;
    const status = await upSentinel(terminal, port, '--replicas', '1', '--sentinels', '1', '--exec', command);
    const said = readFileSync(file, 'utf8');
    rmSync(file);
    expect(status).toBe(7);
    expect(terminal.output).toBe('');
    expect(said).toContain(`VEDETTE_MASTER=127.0.0.1:${port}\n`);
    expect(said).toContain(`VEDETTE_SERVERS=127.0.0.1:${port},127.0.0.1:${port + 1}\n`);
    expect(said).toContain(`VEDETTE_SENTINELS=127.0.0.1:${port + 20_000}\n`);
    expect(said).toContain('VEDETTE_MASTER_NAME=mymaster\n');
    expect(said).toContain('PONG\n');
    expect(await isPortFree(platform, '127.0.0.1', port)).toBe(true);
  });

  test.each([
    [['--engine', 'stock'], 0],
    [[], 1],
  ])('with %j the servers run the chosen engine', async (flags, expected) => {
    needsEngines(...flags);
    const port = await freeSentinelPort();
    // INFO shows the allocator of a stock server.
    const command = 'bin/vedette-cli -p $VEDETTE_MASTER_PORT INFO | grep -q "^mem_allocator:jemalloc"';
    const size = ['--replicas', '0', '--sentinels', '1'];
    expect(await upSentinel(new ScriptedTerminal(false), port, ...size, ...flags, '--exec', command)).toBe(
      expected,
    );
  });

  test('a signal that ends the command gives the same status as in a shell', async () => {
    const status = await upSentinel(
      new ScriptedTerminal(false),
      await freeSentinelPort(),
      ...['--replicas', '0', '--sentinels', '1', '--exec', 'kill -9 $$'],
    );
    expect(status).toBe(137);
  });

  test('on a terminal it shows how to connect, prints the failover and accepts keys', async () => {
    const port = await freeSentinelPort();
    const terminal = new ScriptedTerminal(true);
    const ended = upSentinel(terminal, port, '--replicas', '1');
    await terminal.shows(/k kill a master/);
    expect(terminal.output).toContain(`vedette-cli -p ${port}`);
    await waitUntil(platform, 30_000, () => Promise.resolve(terminal.isReadingKeys ? null : 'no keys'));

    terminal.press('s');
    await terminal.shows(new RegExp(`server-1 +127.0.0.1:${port} +\\d+ +master +up`));
    terminal.press('k');
    await terminal.shows(/server-1 .*exit.*SIGKILL/);
    await terminal.shows(/\+\d+ ms {2}sentinel-\d .*\+odown/);
    await terminal.shows(
      new RegExp(`\\+\\d+ ms {2}client .*master .*127.0.0.1:${port + 1} \\(config epoch \\d+\\)`),
    );
    // Three sentinels report the event, but it is printed once.
    expect(terminal.output.match(/\+sdown .* does not answer/g)).toHaveLength(1);
    terminal.press('s');
    await terminal.shows(
      new RegExp(`AT RISK\\S* 127.0.0.1:${port} is down[^]*no\\s+replica\\s+would\\s+take`),
    );
    terminal.press('r');
    await terminal.shows(/server-1 .*restarted/);
    await terminal.shows(/server-1 is still a master/);
    terminal.press('p');
    await terminal.shows(/server-2 .*paused/);
    terminal.press('p');
    await terminal.shows(/server-2 .*resumed/);
    terminal.press('p');
    await terminal.shows(/resumed[^]*paused/);
    terminal.press('r');
    await terminal.shows(/resumed[^]*resumed/);
    terminal.press('q');
    expect(await ended).toBe(0);
    expect(terminal.output).toMatch(/^Starting a master, 1 replica, 3 sentinels \.\.\.\n/);
    expectFitting(terminal.output);
    expect(terminal.output).not.toContain('+vote-for-leader');
    expect(terminal.isReadingKeys).toBe(false);
    expect(await isPortFree(platform, '127.0.0.1', port)).toBe(true);
  });

  test('without a terminal it runs until a signal ends it, and cleans up', async () => {
    const port = await freeSentinelPort();
    const terminal = new ScriptedTerminal(false);
    const ended = upSentinel(terminal, port, '--replicas', '0', '--sentinels', '1', '--json');
    await terminal.shows(/\n/);
    expect(JSON.parse(terminal.output)).toMatchObject({
      event: 'ready',
      masterName: 'mymaster',
      master: `127.0.0.1:${port}`,
      replicas: [],
      sentinels: [`127.0.0.1:${port + 20_000}`],
    });
    process.emit('SIGTERM');
    expect(await ended).toBe(0);
    expect(await isPortFree(platform, '127.0.0.1', port)).toBe(true);
  });

  test('--sentinel-port places the sentinels, and a directory remembers it', async () => {
    const port = await freeFirstPort(3, 0);
    const directory = join(tmpdir(), `vedette-test-${platform.random.hex(8)}`);
    onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
    const terminal = new ScriptedTerminal(false);
    const check = `test $VEDETTE_SENTINELS = 127.0.0.1:${port + 1} && bin/vedette-cli -p ${port + 1} PING > /dev/null`;
    const flags = ['--replicas', '0', '--sentinels', '1', '--dir', directory, '--exec', check];
    expect(await upSentinel(terminal, port, ...flags, '--sentinel-port', String(port + 1))).toBe(0);
    expect(terminal.errors).toBe('');
    expect(await upSentinel(terminal, port, ...flags, '--sentinel-port', String(port + 2))).toBe(1);
    expect(terminal.errors).toContain(`with --sentinel-port ${port + 1}.`);
  });

  test('sentinels on the ports of servers are refused', async () => {
    const port = await freeFirstPort(5, 0);
    const terminal = new ScriptedTerminal(false);
    expect(await upSentinel(terminal, port, '--sentinel-port', String(port + 2))).toBe(1);
    expect(terminal.errors).toBe(`vedette: two members would use port ${port + 2}\n`);
  });

  test('a port in use is reported before any process starts', async () => {
    const port = await freeSentinelPort();
    const topology = await startSentinelTopology(platform, {
      servers: ['vedette'],
      sentinels: ['vedette'],
      firstPort: port + 1,
    });
    const terminal = new ScriptedTerminal(false);
    expect(await upSentinel(terminal, port)).toBe(1);
    expect(terminal.errors).toMatch(
      new RegExp(
        `^vedette: Ports ${port + 1}, ${port + 20_001} are in use\n` +
          'Choose others with --port, for example: .* --port \\d+\n$',
      ),
    );
    expect(await isPortFree(platform, '127.0.0.1', port)).toBe(true);
    await topology.close();
  });

  test.each([
    [['up', 'sentinel', '--port', '99999'], /65535/],
    [['up', 'sentinel', '--replicas', 'x'], /number/],
    [['up', 'sentinel', '--engine', 'keydb'], /vedette, redis, valkey, or stock/],
    [['discover'], /--sentinel or --cluster/],
    [['discover', '--cluster', 'a:b:c'], /host:port/],
    [['discover', '--cluster', 'a', '--slot', '16384'], /16384 slots/],
    [['discover', '--cluster', 'a', '--sentinel', 'b'], /cannot be used with/],
    [['discover', '--sentinel', 'a:b:c'], /host:port/],
    [['nonsense'], /unknown command/],
  ])('bad usage: %j', async (args, text) => {
    const terminal = new ScriptedTerminal(false);
    expect(await runVedette(platform, terminal, args)).toBe(1);
    expect(terminal.errors).toMatch(text);
  });

  test('--help names the other executables, and compare --help explains each fault in a line', async () => {
    const terminal = new ScriptedTerminal(false);
    await runVedette(platform, terminal, ['--help']);
    await runVedette(platform, terminal, ['compare', '--help']);
    const { bin } = JSON.parse(readFileSync('package.json', 'utf8')) as { bin: object };
    for (const name of [...Object.keys(bin).filter((each) => each !== 'vedette'), ...FAULTS]) {
      expect(terminal.output).toMatch(new RegExp(`^  ${name}  +\\w+ \\w+`, 'm'));
    }
    expect(terminal.output).toMatch(
      /^Start a group.*\n  vedette up .*\n\nUsage: [^]*\nCommands to test.*\n  up /,
    );
    expectFitting(terminal.output);
  });

  test('--help and --version end with status 0', async () => {
    const terminal = new ScriptedTerminal(false);
    expect(await runVedette(platform, terminal, ['--help'])).toBe(0);
    expect(terminal.output).toMatch(/discover/);
    expect(await runVedette(platform, terminal, ['--version'])).toBe(0);
    expect(terminal.output).toMatch(/\d+\.\d+\.\d+\n$/);
  });
});

describe('vedette up cluster', () => {
  /** The first of `count` free ports for nodes; the ports 10000 above are free for their buses. */
  const freeNodePort = (count: number): Promise<number> => freeFirstPort(count, 10_000);

  function upCluster(terminal: ScriptedTerminal, port: number, ...flags: string[]): Promise<number> {
    const args = ['up', 'cluster', '--port', String(port), '--node-timeout', '500', ...flags];
    return runVedette(platform, terminal, args);
  }

  test.each(clusterEngines)('with %s nodes it prints a failover and accepts keys', async (engine) => {
    needsEngines(engine);
    const port = await freeNodePort(6);
    const terminal = new ScriptedTerminal(true);
    const ended = upCluster(terminal, port, '--engine', String(engine));
    await terminal.shows(/k kill a master/);
    expect(terminal.output).toContain(`vedette-cli -c -p ${port}`);
    await waitUntil(platform, 30_000, () => Promise.resolve(terminal.isReadingKeys ? null : 'no keys'));

    terminal.press('s');
    await terminal.shows(new RegExp(`node-1 .*127.0.0.1:${port} .*master +up +0-5460`));
    terminal.press('k');
    await terminal.shows(/node-1 .*exit.*SIGKILL/);
    await terminal.shows(/\+\d+ ms {2}node-\d .*pfail .*node-1/);
    await terminal.shows(/\+\d+ ms {2}node-4 .*promoted/);
    await terminal.shows(
      new RegExp(`client .*master .*127.0.0.1:${port + 3} \\(slots 0-5460, config epoch \\d+\\)`),
    );
    terminal.press('r');
    await terminal.shows(/node-1 .*restarted/);
    terminal.press('p');
    await terminal.shows(/node-\d .*paused/);
    terminal.press('p');
    await terminal.shows(/node-\d .*resumed/);
    terminal.press('q');
    expect(await ended).toBe(0);
    expectFitting(terminal.output);
    expect(await isPortFree(platform, '127.0.0.1', port)).toBe(true);
  });

  test('--exec runs a command with the addresses in its environment, and exits with its status', async () => {
    const port = await freeNodePort(3);
    const file = join(tmpdir(), `vedette-test-${platform.random.hex(8)}`);
    const status = await upCluster(
      new ScriptedTerminal(false),
      port,
      ...['--replicas', '0', '--exec', `env | grep ^VEDETTE_ > ${file}; exit 7`],
    );
    const said = readFileSync(file, 'utf8');
    rmSync(file);
    expect(status).toBe(7);
    expect(said).toContain(`VEDETTE_NODES=127.0.0.1:${port},127.0.0.1:${port + 1},127.0.0.1:${port + 2}\n`);
    expect(said).toContain(`VEDETTE_PORT=${port}\n`);
  });
});

describe('vedette discover', () => {
  let topology: SentinelTopology;

  beforeAll(async () => {
    topology = await startSentinelTopology(platform, {
      servers: ['vedette', 'vedette'],
      downAfterMs: 500,
    });
  });
  afterAll(() => topology.close());

  function sentinelFlags(): string[] {
    return topology.sentinelAddresses.flatMap(({ host, port }) => ['--sentinel', `${host}:${port}`]);
  }

  test('prints the address, or all fields as JSON', async () => {
    const terminal = new ScriptedTerminal(false);
    expect(await runVedette(platform, terminal, ['discover', ...sentinelFlags()])).toBe(0);
    const { port } = topology.servers[0]!.address;
    expect(terminal.output).toBe(`127.0.0.1:${port}\n`);

    const forPrograms = new ScriptedTerminal(false);
    expect(await runVedette(platform, forPrograms, ['discover', ...sentinelFlags(), '--json'])).toBe(0);
    const { host, port: sentinelPort } = topology.sentinelAddresses[0]!;
    const sentinel = `${host}:${sentinelPort}`;
    expect(JSON.parse(forPrograms.output)).toEqual({
      name: 'mymaster',
      host,
      port,
      configEpoch: 0,
      sentinel,
    });
  });

  test('takes an address or a list with commas, also without a flag', async () => {
    const list = topology.sentinelAddresses.map(({ host, port }) => `${host}:${port}`);
    for (const args of [[list[0]!], [list.join()], ['--sentinel', `127.0.0.1:1,${list.join()}`]]) {
      const terminal = new ScriptedTerminal(false);
      expect(await runVedette(platform, terminal, ['discover', ...args]), terminal.errors).toBe(0);
      expect(terminal.output).toBe(`127.0.0.1:${topology.servers[0]!.address.port}\n`);
    }
  });

  test('without a verified master it prints the reply of every sentinel and fails', async () => {
    const terminal = new ScriptedTerminal(false);
    const args = ['discover', '--sentinel', '127.0.0.1:1', ...sentinelFlags(), '--name', 'nonesuch'];
    expect(await runVedette(platform, terminal, args)).toBe(1);
    expect(terminal.output).toBe('');
    expect(terminal.errors).toMatch(/127\.0\.0\.1:1: .*ECONNREFUSED/);
    expect(terminal.errors.match(/No master named nonesuch/g)).toHaveLength(3);
    expect(terminal.errors).toContain('The sentinels monitor mymaster. Choose one with --name.');
  });

  test('without a name it takes the only master, or mymaster, and lists several others', async () => {
    const own = await startSentinelTopology(platform, { servers: ['vedette'], sentinels: ['vedette'] });
    onTestFinished(() => own.close());
    const [sentinel] = own.sentinels;
    const { host, port } = own.servers[0]!.address;
    const discover = async () => {
      const terminal = new ScriptedTerminal(false);
      const args = ['discover', `${host}:${sentinel!.address.port}`, '--json'];
      return [await runVedette(platform, terminal, args), terminal.output + terminal.errors];
    };
    const monitor = (name: string) => sentinel!.call('SENTINEL', 'MONITOR', name, host, String(port), '1');
    await monitor('shop');
    expect(await discover()).toEqual([0, expect.stringContaining('"name":"mymaster"')]);
    await sentinel!.call('SENTINEL', 'REMOVE', 'mymaster');
    expect(await discover()).toEqual([0, expect.stringContaining('"name":"shop"')]);
    await monitor('cache');
    expect(await discover()).toEqual([1, 'The sentinels monitor cache, shop. Choose one with --name.\n']);
  });

  test('--watch prints each change', async () => {
    const terminal = new ScriptedTerminal(false);
    const ended = runVedette(platform, terminal, ['discover', ...sentinelFlags(), '--watch', '--json']);
    await terminal.shows(/"master"/);
    await topology.servers[0]!.kill();
    await terminal.shows(new RegExp(`"master".*"port":${topology.servers[1]!.address.port}`));
    process.emit('SIGINT');
    expect(await ended).toBe(0);
    const events = terminal.output
      .trim()
      .split('\n')
      .map((line) => (JSON.parse(line) as { event: string }).event);
    expect(events[0]).toBe('master');
    expect(events[1]).toBe('lost');
    expect(events.at(-1)).toBe('master');
  });
});
