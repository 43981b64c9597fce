/** The start of a topology with sentinels. */
import { expect, it } from 'vitest';
import { SimulatedSentinelTopology } from '../simulator/run/sentinel-topology.js';
import { sentinelScenario } from '../simulator/scenarios/scenarios.js';

it('a topology is complete even if its first master is replaced during the start', () => {
  const topology = new SimulatedSentinelTopology(
    sentinelScenario('built', [], { downAfterMs: 300 }),
    'nothing',
  );
  const { world } = topology;
  const knowReplicas = (): boolean =>
    world.sentinelNames().every((name) => world.sentinel(name).masters.get('mymaster')?.replicas.size === 2);
  const pauseOnceKnown = (): void => {
    if (knowReplicas()) world.pause('server-1');
    else world.virtualWorld.scheduleAt(world.nowMs + 10, null, pauseOnceKnown);
  };
  world.virtualWorld.scheduleAt(1000, null, pauseOnceKnown);
  world.virtualWorld.scheduleAt(20_000, null, () => world.resume('server-1'));
  topology.build();
  expect(['server-2', 'server-3']).toContain(topology.master());
});
