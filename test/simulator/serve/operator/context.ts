import type { OperatorShell } from '../../commands/operator-shell.js';
import type { Scene } from '../../run/scene.js';
import type { MemberRoster } from '../member-roster.js';
import type { ServedInjection } from '../served-injection.js';
import type { SlotProbes } from '../shards/slot-probes.js';
import type { MachineSteps } from './machine-steps.js';
import type { OperatedGroup } from './operated-group.js';

/** The state that the operator's modules share. */
export interface OperatorContext {
  readonly scene: Scene;
  readonly group: OperatedGroup;
  readonly roster: MemberRoster;
  readonly injection: ServedInjection;
  readonly shell: OperatorShell;
  readonly machines: MachineSteps;
  readonly probes: SlotProbes;
}
