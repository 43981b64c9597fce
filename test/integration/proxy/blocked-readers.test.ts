/** Readers that are blocked in XREAD behind the proxy miss no entry when real processes fail. */
import { expect, onTestFinished, test } from 'vitest';
import { createNodePlatform, startSentinelTopology } from '../../../src/index.js';
import { startSentinelTopology as startMembers } from '../../../src/apps/topologies/sentinel-topology.js';
import { oracleEngine, ORACLES } from '../../support/oracles.js';
import { needs } from '../../support/programs.js';
import { RawClient } from '../../support/raw-client.js';

const OPTIONS = { timeout: 180_000 };
const PATIENTLY = { timeout: 60_000 };

async function untilBlocked(client: RawClient, count: number): Promise<void> {
  await expect.poll(() => client.call('INFO clients'), PATIENTLY).toContain(`blocked_clients:${count}\r\n`);
}

test('each reader gets the entry that is added while the master is killed', OPTIONS, async () => {
  const group = await startSentinelTopology({
    processes: true,
    durable: true,
    fast: true,
    proxy: true,
    downAfterMs: 20_000,
  });
  onTestFinished(() => group.stop());
  const { port } = group.proxy!;
  const writer = new RawClient(port);
  const streams = Array.from({ length: 30 }, (_, at) => ({
    key: `stream${at}`,
    reader: new RawClient(port),
  }));
  const add = (id: number) => writer.pipeline(...streams.map(({ key }) => `XADD ${key} ${id} field value`));
  await writer.pipeline(...streams.slice(10).map(({ key }) => `XADD ${key} 1 field value`));
  for (const [at, { key, reader }] of streams.entries())
    reader.send(`XREAD COUNT 1 BLOCK 0 STREAMS ${key} ${at < 5 ? '+' : '$'}`);
  await untilBlocked(writer, streams.length);
  await group.settled();
  await (await group.master()).kill();
  await add(2);
  await add(3);
  for (const { key, reader } of streams)
    expect(await reader.next()).toEqual([[key, [['2-0', ['field', 'value']]]]]);
});

test.each(ORACLES)(
  'a reader gets the entry that is added as its link to %s breaks',
  OPTIONS,
  async (name) => {
    needs(name);
    const engine = oracleEngine(name);
    const group = await startMembers(createNodePlatform(), {
      servers: [engine],
      sentinels: [engine],
      proxyPort: 0,
      downAfterMs: 600_000,
    });
    onTestFinished(() => group.close());
    const reader = new RawClient(group.proxy!.address.port);
    const writer = new RawClient(group.firstMaster.address.port);
    await writer.call('XADD stream 1 field value');
    reader.send('XREAD BLOCK 0 STREAMS stream $');
    await untilBlocked(writer, 1);
    await writer.pipeline('MULTI', 'CLIENT KILL TYPE normal', 'XADD stream 2 field value', 'EXEC');
    expect(await reader.next()).toEqual([['stream', [['2-0', ['field', 'value']]]]]);
  },
);
