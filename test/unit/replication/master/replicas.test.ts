import { describe, expect, it } from 'vitest';
import { MemoryConnection, ReplicationWorld, startPair } from '../../../support/replication-world.js';

describe('a master', () => {
  it('sends a write to its replicas before it replies to the client', () => {
    const { world, master } = startPair();
    // The replica acknowledges the snapshot, so the master can send the stream.
    world.advance(10);
    const [session] = [...master.replication.replicas.all()];
    const connection = new MemoryConnection();
    master.server.clients.accept(connection);
    const sentBefore = master.server.statistics.totalNetReplicationOutputBytes;
    let sentAtReply = -1;
    connection.write = () => {
      sentAtReply = master.server.statistics.totalNetReplicationOutputBytes;
      expect(session.pendingBytes).toBe(0);
    };
    master.send(connection, 'SET', 'a', '1');
    expect(sentAtReply - sentBefore).toBe('*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n'.length + 27);
  });
});

describe('a replica', () => {
  it.each([
    ['ping', 'PING'],
    ['get', 'GET a'],
  ])('is disconnected when it sends a command that gets a reply: %s', (name, command) => {
    const { world, master } = startPair();
    const rogue = master.connect();
    master.send(rogue, 'SYNC');
    world.advance(100);
    rogue.handler.onData(Buffer.from(`${command}\r\n`));
    world.advance(1);
    expect(rogue.isClosed).toBe(true);
    expect(master.logged(`Replica generated a reply to command '${name}', disconnecting it: `)).toHaveLength(
      1,
    );
    expect(master.replication.replicas.count).toBe(1);
  });

  it('stays connected when it sends blank lines and invalid acknowledgements', () => {
    const { world, master } = startPair();
    const odd = master.connect();
    master.send(odd, 'SYNC');
    world.advance(100);
    odd.handler.onData(
      Buffer.from(
        '\r\n\nREPLCONF ACK 99999999999999999999\r\nREPLCONF ACK x\r\nREPLCONF ACK -5\r\nREPLCONF ACK 7\r\n',
      ),
    );
    world.advance(1);
    expect(odd.isClosed).toBe(false);
    expect(master.info().slave1).toContain('offset=7,');
  });
});

describe('a slow replica', () => {
  it('holds up a snapshot that it shares until repl-timeout, instead of getting all of it queued', () => {
    const world = new ReplicationWorld({ socketBufferBytes: 1024 * 1024 });
    const master = world.start('master', {
      'repl-diskless-sync-delay': '1',
      'repl-timeout': '3',
      rdbcompression: 'no',
    });
    for (let i = 0; i < 30; i++) master.call('SETRANGE', `k${i}`, 1_000_000, 'v');
    const [slow, fast] = [world.start('slow'), world.start('fast')];
    for (const replica of [slow, fast]) replica.call('REPLICAOF', master.host, 6379);
    world.advance(500);
    slow.process.pause();
    world.advance(3000);
    expect(master.logged('done reading from pipe')).toEqual([]);
    world.advance(4000);
    expect(master.logged('Disconnecting timedout replica (full sync)')).toHaveLength(1);
    expect(fast.call('DBSIZE')).toBe(30);
  });

  it('is disconnected at its output buffer limit, and synchronizes again', () => {
    const world = new ReplicationWorld({ socketBufferBytes: 4096 });
    const master = world.start('master', {
      'client-output-buffer-limit': 'replica 100kb 0 0',
      'repl-backlog-size': '16kb',
    });
    const replica = world.start('replica');
    world.follow(replica, master);
    replica.process.pause();
    for (let i = 0; i < 30; i++) {
      master.call('SET', `k${i}`, 'v'.repeat(5000));
      world.advance(1);
    }
    expect(master.replication.replicas.count).toBe(0);
    expect(master.logged('for overcoming of output buffer limits')).toHaveLength(1);
    expect(master.replication.history.stream.backlog!.length).toBeLessThan(40 * 1024);
    replica.process.resume();
    world.settle(master, replica);
    expect(replica.dataset()).toEqual(master.dataset());
  });
});

describe('the memory of the backlog', () => {
  it('counts towards maxmemory as a whole when no replica is connected', () => {
    const { world, master, replica } = startPair({ 'repl-backlog-size': '16kb' });
    for (let i = 0; i < 50; i++) master.call('SET', 'key', 'x'.repeat(1000));
    world.settle(master, replica);
    expect(master.server.ports.replication.memory().backlogBytes).toBe(16 * 1024);
    expect(master.call('CLIENT', 'KILL', 'TYPE', 'replica')).toBe(1);
    expect(master.server.ports.replication.memory().beyondBacklogBytes).toBe(0);
    expect(master.server.ports.replication.memory().backlogBytes).toBeGreaterThan(16 * 1024);
  });
});
