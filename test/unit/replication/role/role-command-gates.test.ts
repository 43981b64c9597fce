import { describe, expect, it } from 'vitest';
import { registerCommandsWithoutCluster } from '../../../../src/cluster/register-commands.js';
import { errorReply } from '../../../support/resp.js';
import { startPair } from '../../../support/replication-world.js';

const READONLY = errorReply("READONLY You can't write against a read only replica.");

describe('a replica', () => {
  it('sends a client with CLIENT CAPA REDIRECT to its master, after READONLY only for writes', () => {
    const { master, replica } = startPair();
    registerCommandsWithoutCluster(replica.server);
    const redirect = { text: expect.stringMatching(/^REDIRECT \S+:\d+$/) as string };
    for (const server of [master, replica]) server.call('CLIENT', 'CAPA', 'redirect');
    expect(master.call('SET', 'b', '1')).toBe('OK');
    expect(replica.call('GET', 'a')).toMatchObject(redirect);
    expect(replica.call('PING')).toBe('PONG');
    expect(replica.call('READONLY')).toBe('OK');
    expect(replica.call('GET', 'a')).toBeNull();
    expect(replica.call('SET', 'a', '1')).toMatchObject(redirect);
    replica.call('MULTI');
    replica.call('READWRITE');
    expect(replica.call('EXEC')).toEqual(['OK']);
    expect(replica.call('GET', 'a')).toMatchObject(redirect);
  });

  it('refuses writes, also in transactions, until replica-read-only is off', () => {
    const { replica } = startPair();
    expect(replica.call('SET', 'a', '1')).toEqual(READONLY);
    replica.call('MULTI');
    expect(replica.call('SET', 'a', '1')).toEqual(READONLY);
    expect(replica.call('EXEC')).toMatchObject({ text: expect.stringContaining('EXECABORT') as string });
    replica.configure('replica-read-only', 'no');
    expect(replica.call('SET', 'a', '1')).toBe('OK');
  });

  it('refuses most commands while the link is down if replica-serve-stale-data is off', () => {
    const { world, master, replica } = startPair();
    master.call('SET', 'a', '1');
    world.settle(master, replica);
    world.world.network.partition('master', 'replica');
    world.world.network.cut('master', 'replica');
    world.advance(10);
    expect(replica.call('GET', 'a')).toBe('1');
    replica.configure('replica-serve-stale-data', 'no');
    const refusal = errorReply(
      "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.",
    );
    expect(replica.call('GET', 'a')).toEqual(refusal);
    expect(replica.call('PING')).toEqual(refusal);
    expect(replica.call('SET', 'a', '2')).toEqual(READONLY);
    expect(replica.call('ROLE')).toHaveLength(5);
    expect(replica.call('REPLICAOF', 'NO', 'ONE')).toBe('OK');
    expect(replica.call('GET', 'a')).toBe('1');
  });
});

describe('min-replicas-to-write', () => {
  const NOREPLICAS = errorReply('NOREPLICAS Not enough good replicas to write.');

  it('makes a master refuse writes while too few replicas have acknowledged recently', () => {
    const { world, master } = startPair();
    master.configure('min-replicas-to-write', '1');
    master.configure('min-replicas-max-lag', '2');
    expect(master.info().min_slaves_good_slaves).toBe('1');
    expect(master.call('SET', 'a', '1')).toBe('OK');
    master.configure('min-replicas-to-write', '2');
    expect(master.call('SET', 'a', '1')).toEqual(NOREPLICAS);
    expect(master.call('GET', 'a')).toBe('1');
    master.configure('min-replicas-to-write', '1');
    world.world.network.partition('master', 'replica');
    world.advance(4000);
    expect(master.call('SET', 'a', '1')).toEqual(NOREPLICAS);
    world.world.network.heal();
    world.advance(2000);
    expect(master.call('SET', 'a', '1')).toBe('OK');
  });
});
