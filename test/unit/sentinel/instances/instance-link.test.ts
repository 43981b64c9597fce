/** When a sentinel connects again to a server that has closed its connection. */
import { expect, it } from 'vitest';
import type { Logger } from '../../../../src/log/logger.js';
import { VirtualWorld } from '../../../../src/platform/virtual/index.js';
import { InstanceLink } from '../../../../src/sentinel/instances/instance-link.js';
import { defaultPeriods } from '../../../../src/sentinel/periods.js';
import { ScriptedInstance, serverScript } from '../../../support/scripted-instance.js';

const ignore = (): undefined => undefined;
const SILENT: Logger = {
  debug: ignore,
  verbose: ignore,
  notice: ignore,
  warning: ignore,
  isEnabled: () => false,
};

const ownerWith = (downAfterMs: number) => ({
  role: 'master' as const,
  downAfterMs,
  resolved: ignore,
  isDownWhenRefused: false,
  linkUp: ignore,
  linkChanged: ignore,
  pinged: ignore,
  helloReceived: ignore,
});

it.each([
  { usesTls: false, subscribes: true, waitMs: 0 },
  { usesTls: true, subscribes: true, waitMs: 100 },
  { usesTls: true, subscribes: false, waitMs: 0 },
])(
  'the first attempt comes after $waitMs ms with TLS: $usesTls, and a subscription: $subscribes',
  ({ usesTls, subscribes, waitMs }) => {
    const world = new VirtualWorld();
    const server = new ScriptedInstance(
      world,
      'server',
      6379,
      serverScript(() => ''),
    );
    const { network, clock, timers } = world.createProcess('sentinel');
    const link = new InstanceLink(
      { host: server.host, ip: server.host, port: 6379 },
      {
        network,
        clock,
        timers,
        periods: defaultPeriods(),
        log: SILENT,
        resolve: (address, callback) => callback(address),
        sourceAddress: () => undefined,
        credentials: () => null,
        commandName: (name) => name,
        whenOnDisk: (_discloses, send) => send(),
        clientName: 'sentinel',
        subscribes,
        usesTls: () => usesTls,
        masterCount: () => 1,
      },
    );
    link.owners.add(ownerWith(1000));
    link.runDue(clock.monotonicMs());
    world.advance(10);
    expect(link.isUp).toBe(true);
    const lostMs = clock.monotonicMs();
    world.network.cut('server');
    world.advance(1);
    expect(link.isUp).toBe(false);
    expect(link.nextDueMs()! - lostMs).toBeCloseTo(waitMs);
  },
);
