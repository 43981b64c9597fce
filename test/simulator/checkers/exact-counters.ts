/** No statistic wraps: the buckets of each histogram add up to its count, and INFO shows each total as a plain integer. */
import type { Server } from '../../../src/engine/server/server.js';
import type { Scene } from '../run/scene.js';

export function checkExactCounters(scene: Scene): void {
  scene.on('settled', () => {
    for (const { name, dataService } of scene.world.members) {
      const problem = dataService === null ? null : findProblem(dataService.server);
      if (problem !== null) return scene.violate('exact-counters', `${name}: ${problem}`);
    }
  });
}

function findProblem({ commands, info }: Server): string | null {
  for (const { fullName, latency } of commands.all()) {
    const sum = latency?.byPowersOfTwo().at(-1)?.count ?? 0;
    if (latency !== null && sum !== latency.count)
      return `the histogram of ${fullName} has ${sum} of its ${latency.count} calls`;
  }
  const totals = info.render(['stats']).match(/^total_\w+:\S+/gm) ?? [];
  return totals.find((line) => !/:\d+$/.test(line)) ?? null;
}
