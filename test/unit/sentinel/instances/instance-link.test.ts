/** When a sentinel connects again to a server that has closed its connection, or does not accept one. */
import { expect, it } from 'vitest';
import type { Logger } from '../../../../src/base/log/logger.js';
import { VirtualWorld } from '../../../../src/base/platform/virtual/index.js';
import { InstanceLink, type LinkDependencies } from '../../../../src/sentinel/instances/instance-link.js';
import { defaultPeriods } from '../../../../src/sentinel/timing-parameters.js';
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
  isRestartUrgent: false,
  linkUp: ignore,
  linkChanged: ignore,
  pinged: ignore,
  helloReceived: ignore,
});

function partsOf(
  { network, clock, timers }: Pick<LinkDependencies, 'network' | 'clock' | 'timers'>,
  usesTls: boolean,
  subscribes: boolean,
): LinkDependencies {
  return {
    network,
    clock,
    timers,
    periods: defaultPeriods(),
    log: SILENT,
    resolve: (address, callback) => callback(address),
    checkName: ignore,
    hostToConnect: ({ ip }) => ip,
    sourceAddress: () => undefined,
    credentials: () => null,
    commandName: (name) => name,
    whenOnDisk: (_discloses, send) => send(),
    tlsVerification: () => 'authority and DNS name',
    clientName: 'sentinel',
    subscribes,
    usesTls: () => usesTls,
    masterCount: () => 1,
  };
}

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
    const machine = world.createProcess('sentinel');
    const { clock } = machine;
    const address = { host: server.host, ip: server.host, port: 6379 };
    const link = new InstanceLink(address, partsOf(machine, usesTls, subscribes));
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

it.each([
  { remoteAddress: '', patienceMs: 2000 },
  { remoteAddress: '10.0.0.1', patienceMs: 15_000 },
])(
  'a TLS connection that is not established gets $patienceMs ms if its peer is "$remoteAddress"',
  ({ remoteAddress, patienceMs }) => {
    const machine = new VirtualWorld().createProcess('sentinel');
    const network = {
      connect: () => ({ isTls: true, remoteAddress }),
    } as unknown as LinkDependencies['network'];
    const link = new InstanceLink(
      { host: '10.0.0.1', ip: '10.0.0.1', port: 6379 },
      { ...partsOf(machine, true, true), network },
    );
    link.owners.add(ownerWith(1000));
    link.runDue(machine.clock.monotonicMs());
    expect(link.nextDueMs()! - machine.clock.monotonicMs()).toBeCloseTo(patienceMs);
  },
);
