/** Random MIGRATEs of counters that clients increment meanwhile, over a network that fails at random. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { GateRank, type Gate } from '../../../../src/engine/server/dispatch/command-gates.js';
import {
  type MemoryConnection,
  PORT,
  ReplicationWorld,
  type ReplicatedServer,
} from '../../../support/replication-world.js';
import { ErrorReply } from '../../../support/resp.js';

type Kind = 'move' | 'increment' | 'cut' | 'freeze' | 'wait';

/**
 * As in a migrating slot, a writer whose key was moved writes to the target instead. Every acknowledged increment counts. A
 * MIGRATE that timed out may have left a RESTORE in the target's socket, which must not replace a newer value.
 */
test('counters lose no acknowledged increment while they are moved over a network that fails', async () => {
  const anyEvent = fc.record({
    kind: fc.constantFrom<Kind[]>(
      'move',
      'move',
      'increment',
      'increment',
      'increment',
      'cut',
      'freeze',
      'wait',
    ),
    key: fc.nat(5).map((n) => `counter:${n}`),
    ms: fc.nat(60),
  });
  await fc.assert(
    fc.property(fc.array(anyEvent, { maxLength: 60, size: 'max' }), fc.nat(), (events, seed) => {
      const run = new CounterRun(seed);
      for (const { kind, key, ms } of events) run.step(kind, key, ms);
      run.check();
    }),
    { numRuns: 150 },
  );
});

class CounterRun {
  readonly world: ReplicationWorld;
  readonly source: ReplicatedServer;
  readonly target: ReplicatedServer;
  private readonly acknowledged = new Map<string, number>();
  private readonly writers: { readonly connection: MemoryConnection; readonly key: string }[] = [];

  constructor(seed: number) {
    this.world = new ReplicationWorld({ seed, latency: { minMs: 1, maxMs: 20 } });
    this.source = this.world.start('source');
    this.target = this.world.start('target');
    const { server } = this.source;
    // A cluster node replies in this way for a migrating slot.
    const gate: Gate = {
      rank: GateRank.Cluster,
      refusal: (client, command, request) =>
        command.name === 'incr' && !client.database.exists(request.text(1)) ? 'ASK 1 target:6379' : null,
    };
    for (let n = 0; n <= 5; n++) {
      this.source.call('SET', `counter:${n}`, 0);
      this.acknowledged.set(`counter:${n}`, 0);
    }
    server.gates.add(gate);
  }

  step(kind: string, key: string, ms: number): void {
    switch (kind) {
      case 'move':
        this.source.send(
          this.source.connect(),
          ...['MIGRATE', this.target.host, PORT, '', 0, 40, 'REPLACE', 'KEYS', key, 'counter:0'],
        );
        break;
      case 'increment':
        this.increment(this.source, key);
        break;
      case 'cut':
        this.world.world.network.cut('source', 'target');
        break;
      case 'freeze':
        this.target.process.stall(ms * 2);
        break;
    }
    this.advance(ms);
  }

  private advance(ms: number): void {
    this.world.advance(ms);
    this.collect();
  }

  check(): void {
    this.world.advance(5000);
    this.collect();
    // Redirected writers need a second round.
    this.world.advance(100);
    this.collect();
    expect(this.writers).toEqual([]);
    expect(this.source.server.keyLocks.isIdle).toBe(true);
    expect(this.source.migration.runningCount).toBe(0);
    for (const [key, count] of this.acknowledged) {
      // While the source has the key, its value is the valid one.
      const value = this.source.call('GET', key) ?? this.target.call('GET', key);
      expect(Number(value)).toBe(count);
    }
  }

  private increment(server: ReplicatedServer, key: string): void {
    const connection = server.connect();
    this.writers.push({ connection, key });
    server.send(connection, 'INCR', key);
  }

  private collect(): void {
    for (const writer of this.writers.splice(0)) {
      const { connection, key } = writer;
      const [reply] = connection.replies();
      if (reply === undefined) this.writers.push(writer);
      else if (reply instanceof ErrorReply) this.increment(this.target, key);
      else this.acknowledged.set(key, (this.acknowledged.get(key) ?? 0) + 1);
    }
  }
}
