/** Sentinels and a durable group as real processes, with a client that writes during the fault. */
import { setTimeout as delay } from 'node:timers/promises';
import { afterEach, expect, test } from 'vitest';
import type { ClientConnection } from '../../src/client/connection.js';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import type { Member } from '../../src/apps/topologies/member.js';
import { startSentinelTopology, type SentinelTopology } from '../../src/apps/topologies/sentinel-topology.js';
import { waitUntil } from '../../src/apps/topologies/wait.js';
import { needs } from '../support/programs.js';

const platform = createNodePlatform();
const ours = 'vedette';
const WAIT_LIMIT_MS = Number(process.env.VEDETTE_WAIT_LIMIT_MS);
let topology: SentinelTopology | null = null;

afterEach(async () => {
  await topology?.close();
  topology = null;
});

/** Writes one key after the other to the master that the sentinels name. */
class Writer {
  readonly acknowledged: string[] = [];
  private isStopped = false;
  private readonly ended: Promise<void>;

  constructor(private readonly group: SentinelTopology) {
    this.ended = this.run();
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    await this.ended;
  }

  private async run(): Promise<void> {
    let connection: ClientConnection | null = null;
    for (let number = 0; !this.isStopped; number++) {
      const key = `key:${number}`;
      try {
        connection ??= await (await this.group.master()).openConnection(2000);
        if ((await connection.call('SET', key, 'value')) === 'OK') this.acknowledged.push(key);
      } catch {
        // The outcome is unknown or the write was refused, so the key does not count. A client asks the sentinels again.
        connection?.close();
        connection = null;
        await delay(10);
      }
    }
    connection?.close();
  }
}

test.each<[string, (master: Member) => unknown]>([
  ['killed', (master) => master.kill()],
  ['frozen for a while', (master) => master.pause()],
  ['told to hand over with FAILOVER', (master) => master.call('FAILOVER')],
  ['ended with SIGTERM', (master) => process.kill(master.pid!, 'SIGTERM')],
])(
  'no acknowledged write is lost when the master is %s, and the sentinels name the new master',
  async (fault, inflict) => {
    if (/frozen|SIGTERM/.test(fault)) needs('posix');
    topology = await startSentinelTopology(platform, {
      servers: [ours, ours, ours],
      sentinels: [ours, ours, ours],
      downAfterMs: 1000,
      isDurable: true,
    });
    const group = topology;
    const former = await group.master();
    const writer = new Writer(group);
    await waitUntil(platform, WAIT_LIMIT_MS, () =>
      Promise.resolve(writer.acknowledged.length > 50 ? null : 'few writes'),
    );
    await inflict(former);
    await waitUntil(platform, WAIT_LIMIT_MS, async () =>
      (await group.master()) === former ? 'not replaced' : null,
    );
    const before = writer.acknowledged.length;
    await waitUntil(platform, WAIT_LIMIT_MS, () =>
      Promise.resolve(writer.acknowledged.length > before + 50 ? null : 'no writes on the new master'),
    );
    if (former.state === 'paused') {
      former.resume();
      await waitUntil(platform, WAIT_LIMIT_MS, async () =>
        (await former.info('role', 'replication')) === 'slave' ? null : 'the old master does not follow',
      );
    }
    await writer.stop();
    const master = await group.master();
    expect(master).not.toBe(former);
    expect(await master.call('EXISTS', ...writer.acknowledged)).toBe(writer.acknowledged.length);
  },
);
