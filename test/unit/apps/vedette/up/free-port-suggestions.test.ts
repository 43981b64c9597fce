/** The ports that `vedette up` and topologies choose and propose, on a machine with a given range for outgoing connections. */
import { describe, expect, test } from 'vitest';
import { createNodePlatform } from '../../../../../src/base/platform/node/index.js';
import type { Listener, Platform } from '../../../../../src/base/platform/platform.js';
import { VirtualWorld } from '../../../../../src/base/platform/virtual/index.js';
import { runVedette } from '../../../../../src/apps/vedette/program.js';
import {
  firstSentinelPort,
  type SentinelPortFlags,
} from '../../../../../src/apps/vedette/up/sentinel-ports.js';
import { ReservedPorts } from '../../../../../src/apps/topologies/ports/reserved-ports.js';
import { ScriptedTerminal } from '../../../../support/scripted-terminal.js';

const LINUX = '32768\t60999\n';

/** @param range the content of Linux's setting; null for another system */
function machine(range: string | null, used: readonly number[] = []): Platform {
  const world = new VirtualWorld({ seed: 1 });
  const { disk, random, network } = world.createProcess('tool', { host: 'machine' });
  if (range !== null) world.host('machine').disk.put('/proc/sys/net/ipv4/ip_local_port_range', range);
  const listen: Platform['network']['listen'] = (address, _options, _accept, done) => {
    if ('port' in address && used.includes(address.port)) done(new Error('address already in use'), null);
    else done(null, { address, close: () => undefined } as Listener);
  };
  const connectVirtually = network.connect.bind(network);
  const connect: Platform['network']['connect'] = (...args) => {
    queueMicrotask(() => world.advance(10));
    return connectVirtually(...args);
  };
  return { ...createNodePlatform(), disk, random, network: Object.assign(network, { listen, connect }) };
}

async function sentinelsOf(platform: Platform, flags: Pick<SentinelPortFlags, 'port' | 'sentinelPort'>) {
  let warning = '';
  const warn = (text: string): void => void (warning += text.replaceAll('\n', ' '));
  const port = await firstSentinelPort(platform, { replicas: 2, sentinels: 3, ...flags }, warn);
  return { port, warning };
}

describe('the sentinels', () => {
  test('are 20000 above the master, or at --sentinel-port', async () => {
    expect(await sentinelsOf(machine(LINUX), { port: 6379 })).toEqual({ port: 26_379, warning: '' });
    expect(await sentinelsOf(machine(LINUX), { port: 14_000, sentinelPort: 14_010 })).toEqual({
      port: 14_010,
      warning: '',
    });
  });

  test.each([LINUX, null])(
    'in the range for outgoing connections cause a warning with better ports',
    async (range) => {
      const { port, warning } = await sentinelsOf(machine(range), { port: 14_000 });
      expect(port).toBe(34_000);
      expect(warning).toMatch(/34000, 34001, 34002 may be in use .* --port 14000 --sentinel-port 26479$/);
    },
  );

  test.each([
    ['an outgoing connection has one of their ports', 14_000],
    ['their ports do not exist', 62_000],
  ])('leave that range if %s', async (_reason, masterPort) => {
    const { port, warning } = await sentinelsOf(machine(LINUX, [34_001, 26_480]), { port: masterPort });
    expect(port).toBe(26_579);
    expect(warning).toContain('--sentinel-port 26579');
  });

  test('cause no warning if the range leaves no better ports', async () => {
    expect(await sentinelsOf(machine('1024 65535'), { port: 6379 })).toEqual({ port: 26_379, warning: '' });
  });
});

test.each([
  ['sentinel --port 6379', [6380], '--port 6479'],
  ['sentinel --port 12700', [12_700], '--port 6379'],
  ['sentinel --port 14000', [14_000], '--port 14100 --sentinel-port 26479'],
  ['sentinel --port 14000 --sentinel-port 32700', [32_701], '--port 14000 --sentinel-port 26379'],
  ['cluster --port 7000', [17_003], '--port 7100'],
  ['cluster --port 22700', [22_700], '--port 7000'],
  ['cluster --port 40000', [40_000], '--port 7000'],
])('vedette up %s with %j in use proposes %s', async (args, used, proposal) => {
  const terminal = new ScriptedTerminal(false);
  expect(await runVedette(machine(LINUX, used), terminal, ['up', ...args.split(' ')])).toBe(1);
  expect(terminal.errors.split('\n').at(-2)).toMatch(new RegExp(`^Choose others .* ${proposal}$`));
});

test.each([
  ['12000 65000', 0, 12_000],
  ['21000 65000', 10_000, 11_000],
  [LINUX, 20_000, 12_768],
])(
  'with the range %j, free ports and those %i above them are outside of it',
  async (range, distance, end) => {
    const ports = await new ReservedPorts(machine(range)).reserve(200, distance);
    expect(Math.max(...ports)).toBeLessThan(end);
  },
);
