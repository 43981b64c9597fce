import { describe, expect, it } from 'vitest';
import { ReplicationWorld, snapshotFacts } from '../../../support/replication-world.js';

describe('the replication history of a master', () => {
  it('has offset 0 and no backlog before the first replica connects', () => {
    const master = new ReplicationWorld().start('master');
    master.call('SET', 'a', '1');
    expect(master.info()).toMatchObject({ master_repl_offset: '0', repl_backlog_active: '0' });
  });

  it('gets a new id when the backlog is freed', () => {
    const world = new ReplicationWorld();
    const master = world.start('master', { 'repl-backlog-ttl': '10' });
    const replica = world.start('replica');
    world.follow(replica, master);
    const { replid } = master;
    replica.call('REPLICAOF', 'NO', 'ONE');
    world.advance(9000);
    expect(master.info()).toMatchObject({ repl_backlog_active: '1', master_replid: replid });
    world.advance(3000);
    expect(master.info().repl_backlog_active).toBe('0');
    expect(master.replid).not.toBe(replid);
  });

  it('continues the saved history under a new id after a start from a snapshot', () => {
    const master = new ReplicationWorld().start('master');
    const replid = 'd'.repeat(40);
    master.replication.start(snapshotFacts({ replid, offset: 1234, streamDatabase: 0 }));
    expect(master.info()).toMatchObject({
      master_replid2: replid,
      second_repl_offset: '1235',
      master_repl_offset: '1234',
      repl_backlog_first_byte_offset: '1235',
      repl_backlog_histlen: '0',
    });
  });
});
