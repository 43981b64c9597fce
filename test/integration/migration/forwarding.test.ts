/** `npm run bench -- cutover` measures the pauses of this trial. */
import { expect, onTestFinished, test } from 'vitest';
import { startSentinelTopology } from '../../../src/apps/topologies/sentinel-topology.js';
import { createNodePlatform } from '../../../src/base/platform/node/index.js';
import { formed, THREE } from '../../support/counting-client.js';
import { PATIENTLY, QUICK_SYNC, stepsBetween } from '../../support/migrations.js';
import { MovingService } from '../../support/moving-service.ts';
import { oracleEngine } from '../../support/oracles.js';
import { send } from '../../support/procedures.js';
import { needs } from '../../support/programs.js';
import { nameOf } from '../../support/restores.js';

const SIDECAR = 4;

test(
  'a BullMQ service behind a sidecar moves from Redis 8.8 with sentinels, back and forth again, without an error',
  { timeout: 240_000 },
  async () => {
    needs('redis8', 'loopback-addresses');
    const engine = oracleEngine('redis8');
    const source = await startSentinelTopology(createNodePlatform(), {
      servers: [engine, engine],
      sentinels: [engine, engine, engine],
      password: 'secret',
      downAfterMs: 20_000,
      serverDirectives: QUICK_SYNC,
    });
    onTestFinished(() => source.close());
    const members = await formed();
    members.start(
      SIDECAR,
      THREE,
      '--proxy-only',
      '--bind',
      members.hostOf(SIDECAR),
      '--port',
      String(members.port),
    );
    await members.untilReady(SIDECAR);
    const step = stepsBetween(
      `redis://:secret@${nameOf(source.sentinels[0])}`,
      `redis://:secret@${members.nameOf(1)}`,
    );
    expect(await step('check').exits()).not.toContain('cannot forward');
    await step('follow').prints('Following');
    expect(await step('forward').exits()).toContain('at 4 proxies');

    const service = new MovingService({
      host: members.hostOf(SIDECAR),
      port: members.port,
      password: 'secret',
    });
    onTestFinished(() => service.close());
    const moves = async (run: () => Promise<unknown>): Promise<void> => {
      await service.longestWaitDuring(run);
      expect(service.problems).toEqual([]);
    };
    await moves(() => Promise.resolve());
    expect(Number(await send(source.firstMaster, 'GET counter'))).toBeGreaterThan(0);
    await moves(async () => expect(await step('cutover').exits()).toContain('the clients of 4 proxies'));
    await moves(() => step('rollback', '--yes').exits());
    await moves(() => step('abort', '--yes').exits());
    await moves(() => step('follow').prints('Following'));
    await moves(() => step('cutover').exits());
    await service.stopProducing();
    await expect.poll(() => service.hasCaughtUp, PATIENTLY).toBe(true);
    expect(service.problems).toEqual([]);
  },
);
