/**
 * `replacement-serves`: a healthy group loses a machine, and accepts writes to all slots during each step of "Replace a machine"
 * (docs/operating.md).
 */
import { oneOf } from '../../plan/draw.js';
import type { OperatorContext } from './context.js';

const RULE = 'replacement-serves';
const READY_LIMIT_MS = 30_000;

export async function replaceLostMachine(context: OperatorContext): Promise<void> {
  const { scene, group, roster, shell, machines, probes } = context;
  if (roster.spareCount === 0) {
    scene.emit('trial-skipped', 'no machine to spare');
    return;
  }
  const expectWrites = async (when: string): Promise<void> => {
    const findOutage = probes.watchForWrites('all');
    if (!(await shell.until(() => findOutage() === null, group.outageLimitMs)))
      scene.violate(RULE, `${when}, ${findOutage()}${group.describe()}`);
  };
  const expectReady = async (host: string): Promise<void> => {
    if (!(await machines.untilReady([host], READY_LIMIT_MS)))
      scene.violate(RULE, `${host} does not become ready${group.describe()}`);
  };
  const lost = oneOf(scene.world.virtualWorld.randomFor('lost machine'), roster.members);
  machines.loseDisk(lost);
  await expectWrites(`after the loss of ${lost}`);

  const [successor] = roster.newMachines(1);
  roster.raiseMemory(successor);
  roster.members = roster.members.map((host) => (host === lost ? successor : host));
  machines.startNewMembers();
  await expectReady(successor);
  for (const host of new Set([...roster.witnesses, ...machines.outdated])) {
    await machines.update(host, () => expectWrites(`while ${host} restarts with the new list`));
    await expectReady(host);
  }
  scene.emit('counted', 'trials passed: replacement of a lost machine');
}
