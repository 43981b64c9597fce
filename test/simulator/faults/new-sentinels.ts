/** An operator replaces all sentinels together with new ones: the same servers and addresses, but new ids and epoch 0. */
import { textOfReplacedFile } from '../../../src/base/platform/in-place-file-replacement.js';
import type { Scene } from '../run/scene.js';

const EPOCH_LINES = /^(sentinel (?:current-epoch|config-epoch \S+|leader-epoch \S+)) \d+/gm;
const ID_LINES = /^(sentinel (?:myid|known-sentinel \S+ \S+ \d+)) [0-9a-f]{8}/gm;

export function setUpSentinelsAnew(scene: Scene): void {
  const { world } = scene;
  const sentinels = world.members.filter(({ kind }) => kind === 'sentinel');
  const prefix = Math.floor(scene.nowMs).toString(16).padStart(8, '0');
  for (const member of sentinels) {
    scene.emit('ending', member, 'replacement');
    member.kill();
    const file = Buffer.from(member.fileText(member.configPath) ?? '', 'latin1');
    const text = textOfReplacedFile(file).latin1Slice();
    const fresh = text.replace(EPOCH_LINES, '$1 0').replace(ID_LINES, `$1 ${prefix}`);
    world.virtualWorld.host(member.name).disk.put(member.configPath, fresh);
  }
  scene.emit('epochs-restarted');
}
