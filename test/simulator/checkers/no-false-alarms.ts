/** Rule `true-alarms`: a consistency check reports only a server whose data the simulator has changed. */
import { namesIn, outcomeOf } from '../../../src/replication/consistency/protocol.js';
import type { Scene } from '../run/scene.js';
import { STRAY_KEY } from '../serve/divergence.js';

export function checkNoFalseAlarms(scene: Scene): void {
  scene.on('composed', ({ name, dataService }) => {
    dataService?.replication.consistency.listeners.push((report) => {
      const names = namesIn(report);
      const keys = report.differences.map(({ key }) => key);
      scene.emit('counted', `consistency checks: ${outcomeOf(names)}`);
      if (names.differing.length > 0 && keys.join() !== STRAY_KEY)
        scene.violate('true-alarms', `${name} says that ${names.differing.join()} differ, in ${keys.join()}`);
    });
  });
}
