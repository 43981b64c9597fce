/** A proxy refuses a request at the same byte as its server, and with the same error. */
import { describe, expect, it } from 'vitest';
import { MAX_ARGUMENTS, MAX_INLINE_BYTES } from '../../../../src/base/resp/request-limits.js';
import { ProxiedCluster, type VirtualClient } from '../../../support/proxied-cluster.js';
import { MASTER, ProxiedGroup } from '../../../support/proxied-group.js';

const REQUESTS = [
  [`*${MAX_ARGUMENTS + 1}\r\n$5\r\nRPUSH\r\n`, false, 'invalid multibulk length'],
  [`*${MAX_ARGUMENTS}\r\n$5\r\nRPUSH\r\n`, false, null],
  [`GET ${'k'.repeat(MAX_INLINE_BYTES)}\r\n`, false, 'too big inline request'],
  ['*11\r\n$3\r\nDEL\r\n', true, 'unauthenticated multibulk length'],
  ['*11\r\n$3\r\nDEL\r\n', false, null],
  ['*10\r\n$3\r\nDEL\r\n', true, null],
  ['*2\r\n$3\r\nGET\r\n$16385\r\n', true, 'unauthenticated bulk length'],
  ['*2\r\n$3\r\nGET\r\n$16384\r\n', true, null],
] as const;

describe.each(
  REQUESTS.map(([bytes, needsLogin, problem]) => ({ bytes, start: bytes.slice(0, 24), needsLogin, problem })),
)('$start with a required login: $needsLogin', ({ bytes, needsLogin, problem }) => {
  function expectOutcome(
    { world }: ProxiedGroup | ProxiedCluster,
    servers: string[],
    connect: () => VirtualClient,
  ): void {
    for (const name of needsLogin ? servers : []) world.call(name, 'CONFIG', 'SET', 'requirepass', 'word');
    const client = connect();
    client.connection.write(Buffer.from(bytes));
    world.advance(50);
    expect(client.received).toMatchObject(
      problem === null ? [] : [{ text: `ERR Protocol error: ${problem}` }],
    );
    expect(client.isClosed).toBe(problem !== null);
  }

  it.each([MASTER, 'proxy'])('at %s', (name) => {
    const group = new ProxiedGroup();
    expectOutcome(group, [MASTER], () => group.connect(name));
  });

  it('at the proxy of a cluster', () => {
    const cluster = new ProxiedCluster({ replicas: 0 });
    expectOutcome(cluster, ['m1', 'm2', 'm3'], () => cluster.connect());
  });
});
