import { expect, test } from 'vitest';
import { statusAt } from '../../../../simulation/verdict/served-experiment.js';
import { printed } from '../../../../support/printed-status.js';
import { formed, restart, THREE } from '../../../../support/served-calls.js';

test("the files of a member leave the group healthy, and their commands go to the master's member", async () => {
  const world = formed();
  const { disk } = world.virtualWorld.host('b');
  for (const name of ['rewound-writes-1-7.aof', 'lost-data-1-a.rdb', 'appendonlydir/x.truncated-5'])
    disk.put(`/data/${name}`, '123');
  restart(world, 'b', THREE);
  world.advance(3000);
  const status = await statusAt(world, 'a');
  expect([status.health, status.causes]).toEqual(['healthy', []]);
  expect(
    status.rescuedFiles.map(({ server, reason, sizeBytes, command }) => [server, reason, sizeBytes, command]),
  ).toEqual([
    ['b', 'lost', 3, 'vedette restore --from /data/lost-data-1-a.rdb a --slots 0-16383'],
    ['b', 'truncated', 3, null],
    ['b', 'diverged', 3, 'vedette-cli -h a -p 6379 --pipe < /data/rewound-writes-1-7.aof'],
  ]);
  expect(printed(status)).toContain("$ tr -d '\\000' < /data/appendonlydir/x.truncated-5 | cat -v");
  expect(printed(status)).toContain('b: /data/lost-data-1-a.rdb (lost, 3 B).\n  $ vedette restore');
});
