/** A migration whose steps and faults a test chooses. The rules of invariants.ts hold throughout. */
import { expect } from 'vitest';
import type { Step } from '../../../src/apps/vedette/migrate/migrate-flags.js';
import { basicServerLines } from '../../simulator/world/simulated-sentinels.js';
import { PORT } from '../../support/cluster-world.js';
import { Deployments, type Layout } from './deployments.js';
import { Invariants } from './invariants.js';
import { Operator, type Flags } from './operator.js';

export function migration(layout: Layout = 'servers') {
  const deployments = new Deployments(layout, 'evidence');
  const { world } = deployments;
  const invariants = new Invariants(deployments, false);
  const operator = new Operator(deployments, invariants, {});
  const call = (name: string, line: string) => world.call(name, ...line.split(' '));
  /** Resolves to the output. A follower has the status null, and is killed when it has caught up. */
  const run = async (status: number | null, step: Step, flags?: Flags): Promise<string> => {
    const running = await operator.finish(operator.start(step, flags));
    running.kill();
    expect(running.status, running.output).toBe(status);
    return running.output.replaceAll(/\s+/g, ' ');
  };
  const addServer = (name: string, master: string | null = null): string => {
    world.add({ name, kind: 'server', port: PORT, lines: basicServerLines(master && world.address(master)) });
    world.advance(500);
    return deployments.addressOf(name);
  };
  const restartEmpty = (): void => {
    for (const name of ['s1', 's2']) world.kill(name);
    for (const name of ['s1', 's2']) world.member(name).host.disk.removeTree(`/${name}/dump.rdb`);
    deployments.startSources(['s1', 's2']);
  };
  const overflowBacklog = (): void => {
    for (let count = 0; count < 8; count++) call('s1', `SET large ${'x'.repeat(30_000)}`);
    call('s1', 'DEL large');
  };
  const pairs = Array.from({ length: 1500 }, (_, number) => `key:${number} ${number}`);
  if (layout !== 'from-cluster') call('s1', `MSET ${pairs.join(' ')}`);
  const copy = (): Map<string, string> => deployments.dataAt(['t1']);
  return {
    copy,
    deployments,
    world,
    invariants,
    operator,
    call,
    run,
    addServer,
    restartEmpty,
    overflowBacklog,
  };
}
