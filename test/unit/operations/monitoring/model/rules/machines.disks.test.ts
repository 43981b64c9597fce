import { expect, test } from 'vitest';
import { statusAt } from '../../../../../simulation/verdict/served-experiment.js';
import { call, formed, THREE } from '../../../../../support/served-calls.js';

test('the status warns of a disk without room for the growth of the log and for a snapshot', async () => {
  const world = formed({ ...THREE, directives: ['auto-aof-rewrite-min-size 1000k'] });
  call(world, 'a', 'SET', 'key', 'x'.repeat(400_000));
  const statusWith = async (freeBytes: number): Promise<unknown> => {
    world.virtualWorld.host('b').disk.freeBytes = freeBytes;
    world.advance(3000);
    const { health, causes } = await statusAt(world, 'a');
    return [health, ...causes.flatMap(({ codes, members }) => [...codes, ...members])];
  };
  expect(await statusWith(800_000)).toEqual(['healthy', 'small-disk', 'b']);
  expect(await statusWith(1_100_000)).toEqual(['healthy']);
});
