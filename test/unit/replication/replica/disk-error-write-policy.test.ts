import { describe, expect, it } from 'vitest';
import { GateRank } from '../../../../src/engine/server/dispatch/command-gates.js';
import { startPair, type ReplicatedServer } from '../../../support/replication-world.js';

describe('a replica whose disk fails', () => {
  /** Makes the server refuse writes of its own clients. */
  function failDisk({ server }: ReplicatedServer): void {
    server.gates.add({
      rank: GateRank.Misconfiguration,
      refusal: (_client, _command, _args, writes) => (writes ? 'MISCONF' : null),
    });
  }

  it('exits at the next write of the master, because it must not acknowledge that write', () => {
    const { world, master, replica } = startPair();
    failDisk(replica);
    world.advance(1000);
    expect(replica.process.isAlive).toBe(true);
    master.call('SET', 'a', '1');
    world.until(() => !replica.process.isAlive);
    expect(replica.process.state).toEqual({ kind: 'exited', code: 1 });
    expect(replica.logged('Replica was unable to write command to disk.')).toHaveLength(1);
  });

  it('applies writes with replica-ignore-disk-write-errors, and logs a warning', () => {
    const { world, master, replica } = startPair({ 'replica-ignore-disk-write-errors': 'yes' });
    failDisk(replica);
    master.call('SET', 'a', '1');
    master.call('SET', 'b', '1');
    world.settle(master, replica);
    expect(replica.call('MGET', 'a', 'b')).toEqual(['1', '1']);
    expect(replica.logged('even though it is unable to write to disk')).toHaveLength(1);
  });
});
