/** Sentinel groups and clusters with the random mistakes of the verdict's experiment. */
import { Bench, PASSWORD } from '../verdict/bench.js';
import { breakBench, type Case } from '../verdict/experiment.js';
import type { Site } from './operator.js';

const STARTUP_MS = 3000;

export function instanceSite(drawn: Case): Site {
  const bench = new Bench(drawn.layout, drawn.seed);
  breakBench(bench, drawn);
  return siteOf(bench, () => bench.status());
}

export function siteOf(bench: Bench, status: Site['status']): Site {
  const { world } = bench;
  const running = (): string[] =>
    bench.names.filter((name) => !name.startsWith('sentinel') && world.member(name).isRunning);
  return {
    world: world.virtualWorld,
    password: bench.layout.login === 'none' ? '' : PASSWORD,
    status,
    perform: ({ targets }) => {
      const stopped = bench.names.filter(
        (name) => targets.includes(bench.addressOf(name)) && !world.member(name).isRunning,
      );
      for (const name of stopped) world.restart(name);
      // With a full disk, a node exits as soon as it has to save its file.
      if (stopped.length > 0) world.virtualWorld.advance(STARTUP_MS);
      return stopped.some((name) => world.member(name).isRunning);
    },
    keys: () =>
      new Set(
        ['first', 'rival'].filter((key) =>
          running().some((name) =>
            world.member(name).dataService?.server.keyspace.databases[0].exists(`{06S}${key}`),
          ),
        ),
      ),
  };
}
