/** The file of the volume generations, which is overwritten in place. */
import { expect, test } from 'vitest';
import { VirtualWorld } from '../../../../src/base/platform/virtual/index.js';
import {
  VolumeGenerationsFile,
  type Generations,
} from '../../../../src/member/admission/volume-generations-file.js';

const PATH = '/generations.txt';

function openFile() {
  const world = new VirtualWorld();
  const process = world.createProcess('member', { host: 'a' });
  const file = new VolumeGenerationsFile(process, PATH);
  const write = (generations: Generations): Error | null | undefined => {
    let outcome: Error | null | undefined;
    process.post(() => file.write(generations, (error) => (outcome = error)));
    world.advance(1000);
    return outcome;
  };
  return { disk: world.host('a').disk, file, write };
}

test('only the first write, and one that needs more room, replace the file', () => {
  const { disk, file, write } = openFile();
  expect([file.read(), write({ aa: 1 })]).toEqual([{}, null]);
  const allowRenames = disk.faults.add({ operation: 'rename', code: 'EIO' });
  expect([write({ aa: 2 }), write({ aa: 3, bb: 1 }), file.read()]).toEqual([null, null, { aa: 3, bb: 1 }]);
  allowRenames();
  const many = Object.fromEntries(Array.from({ length: 200 }, (_, at) => [`${at}`.padStart(40, 'a'), at]));
  expect([write(many), file.read()]).toEqual([null, many]);
});

test('a torn slot leaves the generations of the write before', () => {
  const { disk, file, write } = openFile();
  for (const generation of [1, 2, 3]) write({ aa: generation });
  disk.put(PATH, disk.text(PATH)!.replace('"aa":3', '"aa":9'));
  expect(file.read()).toEqual({ aa: 2 });
  disk.put(PATH, disk.text(PATH)!.replace('"aa":2', '"aa":9'));
  expect(file.read()).toBeNull();
});

test('the write after a failed fsync makes both slots durable', () => {
  const { disk, write } = openFile();
  write({ aa: 1 });
  disk.faults.add({ operation: 'sync', code: 'EIO', times: 1 });
  expect([write({ aa: 2 }), write({ aa: 3 })]).toEqual([expect.objectContaining({ code: 'EIO' }), null]);
  expect(disk.durableText(PATH)!.match(/"aa":\d/g)).toEqual(['"aa":3', '"aa":3']);
});
