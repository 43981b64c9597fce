import { describe, expect, test } from 'vitest';
import {
  ClusterDiscovery,
  createNodePlatform,
  MasterDiscovery,
  startCluster,
  startSentinelTopology,
  startServer,
} from '../../../../src/index.js';

const platform = createNodePlatform();

/** The functions without their types, as JavaScript programs call them. */
const start: Readonly<Record<string, (options: object) => Promise<{ stop: () => Promise<void> }>>> = {
  startServer,
  startSentinelTopology,
  startCluster,
};

describe('an unknown option or an invalid value is refused with an explanation', () => {
  test.each([
    [
      'startCluster',
      { master: 3 },
      /^startCluster has no option 'master'\. Its options are masters, replicas,/,
    ],
    ['startServer', { replicas: 1 }, /^startServer has no option 'replicas'/],
    ['startServer', { port: 70_000 }, 'startServer: port must be a whole number from 1 to 65535, not 70000'],
    ['startServer', { port: 'any' }, "port must be a whole number from 1 to 65535, not 'any'"],
    ['startServer', { processes: 'yes' }, "processes must be true or false, not 'yes'"],
    ['startServer', { directives: 'appendonly yes' }, 'directives must be a list of lines'],
    ['startSentinelTopology', { replicas: -1 }, 'replicas must be a whole number from 0 on, not -1'],
    ['startSentinelTopology', { downAfterMs: 0 }, 'downAfterMs must be a whole number from 1 on, not 0'],
    ['startSentinelTopology', { masterName: 'my master' }, 'masterName must be a name without spaces'],
    ['startSentinelTopology', { durable: 'always' }, "durable must be true or false, not 'always'"],
    ['startServer', { durable: true }, /^startServer has no option 'durable'/],
    ['startCluster', { masters: 0 }, 'masters must be a whole number from 1 on, not 0'],
  ])('%s(%j)', async (name, options, message) => {
    const attempt = start[name]!(options);
    await expect(attempt).rejects.toThrow(TypeError);
    await expect(attempt).rejects.toThrow(message);
  });

  test('the constructors of the discoveries refuse them as well', () => {
    const sentinels = [{ host: '127.0.0.1', port: 26379 }];
    const misspelt = { sentinels, name: 'mymaster', sentinelTimeout: 5 };
    expect(() => new MasterDiscovery(platform, misspelt)).toThrow(
      "MasterDiscovery has no option 'sentinelTimeout'",
    );
    expect(() => new ClusterDiscovery(platform, { nodes: 'localhost' })).toThrow(
      "ClusterDiscovery: nodes must be a list of { host, port } or 'host:port', not 'localhost'",
    );
  });

  test.each([
    [{ sentinels: ['a:1'] }, 'MasterDiscovery needs the option name: text'],
    [{ name: 'mymaster' }, 'MasterDiscovery needs the option sentinels: a list'],
    [{ name: 'mymaster', sentinels: [] }, 'at least one sentinel in the option sentinels'],
    [{ name: 'mymaster', sentinels: ['a:1', 'b'] }, /sentinels must be .*, not \['a:1', 'b'\]$/],
    [{ name: 'mymaster', sentinels: [{ hostname: 'a', port: 1 }] }, 'not [an object with hostname, port]'],
    [{ name: 'mymaster', sentinels: ['redis://:secret@a:1'] }, /not \[a URL\]$/],
  ])('MasterDiscovery(%j) names the option', (options, message) => {
    expect(() => new MasterDiscovery(platform, options as never)).toThrow(message);
  });
});

test.each([['a:1,[::1]:2'], [['a:1', '[::1]:2']], [[{ host: 'a', port: 1 }, '[::1]:2']]])(
  'addresses may be given as %j',
  (nodes) => {
    expect(new ClusterDiscovery(platform, { nodes }).nodes).toEqual([
      { host: 'a', port: 1 },
      { host: '::1', port: 2 },
    ]);
  },
);

test('undefined and null count as absent, and numbers may be text', async () => {
  const options = { port: undefined, dir: undefined, log: null, startTimeoutMs: '30000', unknown: undefined };
  const server = await startServer(options as never);
  expect(await server.call('PING')).toBe('PONG');
  await server.stop();
});
