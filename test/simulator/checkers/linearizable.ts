/**
 * In a durable group the operations of all clients on a key are linearizable: they could have taken effect one after the
 * other, each between the moment when it was sent and the moment when its result came. So no read sees the past, no
 * acknowledged write disappears, and no refused write has an effect.
 */
import type { Slot } from '../../../src/cluster/view/slots.js';
import { keySlot } from '../../../src/base/resp/key-slot.js';
import { textOf } from '../../../src/data/value-types/string/string.js';
import { findListProblem } from '../linearizability/list.js';
import type { KeyKind, Operation } from '../linearizability/operation.js';
import { findRegisterProblem } from '../linearizability/register.js';
import { isMaster } from '../run/leadership.js';
import type { Scene } from '../run/scene.js';
import type { KeyLog } from '../workload/operation-log.js';

const JUDGES: Readonly<Record<KeyKind, (operations: readonly Operation[]) => string | null>> = {
  register: findRegisterProblem,
  list: findListProblem,
};

export function checkLinearizable(scene: Scene): void {
  scene.on('settled', () => {
    // Nothing is promised for data that no server has any more.
    if (scene.plan.durability === undefined || scene.losses?.isToleranceExceeded === true) return;
    if (scene.mode.areGuaranteesSuspended || scene.machines?.isBeyondGuarantees === true) return;
    const open = [...scene.operations.keys].map((log) => ({
      ...log,
      operations: [...log.operations, finalRead(scene, log)],
    }));
    for (const { key, kind, operations } of [...scene.operations.closedKeys, ...open]) {
      const problem = JUDGES[kind](operations);
      if (problem !== null) scene.violate('linearizable', `${key}: ${problem}`);
    }
  });
}

/** The value that a client would read at the end. */
function finalRead(scene: Scene, { key }: KeyLog): Operation {
  const owner = scene.dataServers.find(({ service }) => {
    const slots = service.cluster?.view.myself.slots;
    return isMaster(service) && slots?.has(keySlot(key) as Slot) !== false;
  });
  const entry = owner?.service.server.keyspace.databases[0].get(key);
  const value = entry === undefined ? null : textOf(entry);
  const now = { startMs: scene.nowMs, endMs: scene.nowMs };
  return { client: 'the end', kind: 'read', value, outcome: 'done', ...now };
}
