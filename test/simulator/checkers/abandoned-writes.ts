/** A write never runs if its client has closed the connection to the proxy while the master was gone, and no server had run it. */
import type { Slot } from '../../../src/cluster/view/slots.js';
import type { DataService } from '../../../src/instance/launch/data-server.js';
import { keySlot } from '../../../src/base/resp/key-slot.js';
import { isMaster } from '../run/leadership.js';
import type { Scene } from '../run/scene.js';
import { listAt } from './each-command-once.js';

export function checkAbandonedWrites(scene: Scene): void {
  if (!('hasImpatientClients' in scene.plan)) return;
  const dropped: { readonly key: string; readonly number: number }[] = [];
  /** The servers that have exited. Their writes may come back with their files. */
  const ended: DataService[] = [];
  scene.on('ending', ({ dataService }) => dataService !== null && ended.push(dataService));
  scene.on('abandoned', (key, number) => {
    const running = scene.dataServers.map(({ service }) => service);
    const hasMaster = running.some(
      (service) =>
        isMaster(service) && service.cluster?.view.myself.slots.has(keySlot(key) as Slot) !== false,
    );
    if (hasMaster || [...running, ...ended].some((service) => listAt(service, key).includes(number))) return;
    scene.emit('counted', 'writes abandoned without a master');
    dropped.push({ key, number });
  });
  scene.on('settled', () => {
    const late = dropped.find(({ key, number }) =>
      scene.dataServers.some(({ service }) => listAt(service, key).includes(number)),
    );
    if (late !== undefined)
      scene.violate('abandoned-writes', `${late.key}: write ${late.number} ran after its client had gone`);
  });
}
