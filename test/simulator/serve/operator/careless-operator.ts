/**
 * Plays the faults and steps of a plan in their order. The plan's clock stands still while the operator waits for a step, so that
 * later faults hit its result. The operator checks nothing before a step, and ignores its outcome.
 */
import { BACKUP_LOCATION } from '../../commands/command-line.js';
import { describeFault, type Fault } from '../../faults/fault.js';
import type { ServedPlan } from '../../plan/plan.js';
import { listLengthsOf } from '../../plan/server-names.js';
import type { MemberRoster } from '../member-roster.js';
import type { OperatorContext } from './context.js';
import { parseServerRole, type ListChange, type OperatorStep, type Selection } from './steps.js';

/** After this time the operator turns to the next step, although the last one has not ended. */
const STEP_TIMEOUT_MS = 10_000;
/** The timeout for the steps that are still running when the plan ends. Their commands are then interrupted. */
const FINAL_TIMEOUT_MS = 1500;

type MemberLists = Pick<MemberRoster, 'members' | 'witnesses'>;

export class CarelessOperator {
  private lastCommand: readonly string[] | null = null;
  private runningSteps = 0;

  constructor(private readonly context: OperatorContext) {}

  async play(faults: readonly Fault[], endMs: number): Promise<void> {
    const { shell } = this.context;
    let planMs = 0;
    for (const atMs of new Set(faults.map((fault) => fault.atMs))) {
      await shell.sleep(atMs - planMs);
      planMs = atMs;
      // The ranks of servers change with the first of these faults.
      const due = faults.filter((fault) => fault.atMs === atMs);
      for (const fault of due.map((each) => (each.afterMoveMs === undefined ? this.resolved(each) : each))) {
        if (fault.kind === 'operator') await this.begin(fault);
        else this.inject(fault);
      }
    }
    await shell.sleep(Math.max(0, endMs - planMs));
    await shell.until(() => this.runningSteps === 0, FINAL_TIMEOUT_MS);
    shell.interruptAll();
    await shell.until(() => this.runningSteps === 0, Infinity);
  }

  private inject({ afterMoveMs, ...fault }: Fault): void {
    const { scene, injection } = this.context;
    if (afterMoveMs === undefined) injection.schedule([{ ...fault, atMs: 0 }]);
    else
      scene.once('slots-leaving', () => injection.schedule([{ ...this.resolved(fault), atMs: afterMoveMs }]));
  }

  /** Replaces the role of a server by the name of its machine. */
  private resolved(fault: Fault): Fault {
    const { group, roster } = this.context;
    if (!('target' in fault)) return fault;
    const role = parseServerRole(fault.target);
    if (role === null) return fault;
    const { shard, hosts } = group.rankedHostsOf(role.shard, roster.hosts);
    return { ...fault, target: hosts[role.rank % hosts.length], ...('part' in fault && { shard }) };
  }

  private async begin(step: Extract<Fault, { kind: 'operator' }>): Promise<void> {
    const { scene, shell, group } = this.context;
    scene.emit('noted', describeFault(step));
    scene.emit('counted', `steps: ${step.step}`);
    group.isDisturbed ||= !['reshard', 'rebalance', 'backup', 'repeat'].includes(step.step);
    let hasEnded = false;
    const recordExit = (): void => {
      hasEnded = true;
      this.runningSteps--;
    };
    this.runningSteps++;
    shell.background(this.runStep(step, step.forMs || Infinity).finally(recordExit));
    if (step.isAwaited) await shell.until(() => hasEnded, STEP_TIMEOUT_MS);
  }

  private async runStep(step: OperatorStep, limitMs: number): Promise<void> {
    const { shell, machines } = this.context;
    if (step.step === 'change-list') return this.changeList(step);
    if (step.step === 'replace-disk') return machines.replaceDisk(step.target);
    this.lastCommand = this.commandFor(step);
    if (this.lastCommand !== null) await shell.run(this.lastCommand, limitMs);
  }

  private commandFor(
    step: Exclude<OperatorStep, { step: 'change-list' | 'replace-disk' }>,
  ): readonly string[] | null {
    const { members } = this.context.roster;
    const onto =
      'onto' in step && step.onto !== undefined ? ['--members', select(members, step.onto).join()] : [];
    switch (step.step) {
      case 'reshard':
        return ['group', 'reshard', members.join(), '--shards', String(step.shardCount), ...onto];
      case 'rebalance':
        return ['group', 'rebalance', members.join(), ...onto];
      case 'accept-loss':
      case 'resync':
        return ['group', step.step, step.target];
      case 'backup':
        return ['backup', members.join(), '--to', BACKUP_LOCATION];
      case 'restore':
        return ['restore', '--from', BACKUP_LOCATION, members.join(), ...step.flags];
      case 'repeat':
        return this.lastCommand;
    }
  }

  private async changeList(change: ListChange): Promise<void> {
    const { rollout, stopsEarly } = change;
    const { scene, roster, machines } = this.context;
    const former = roster.hosts;
    const next =
      change.witness === undefined ? this.resizedList(change) : this.listWithWitness(change.witness);
    if (next === null) return;
    Object.assign(roster, next);
    scene.emit(
      'noted',
      `the list becomes ${[roster.members.join(), ...roster.witnesses].join(' and the witness ')}`,
    );
    const removed = former.filter((host) => !roster.hosts.includes(host));
    if (stopsEarly === true) await Promise.all(removed.map((host) => machines.stop(host)));
    const added = machines.startNewMembers();
    if (rollout === 'at once') {
      await Promise.all(machines.outdated.map((host) => machines.update(host)));
      await machines.untilReady(roster.hosts);
    } else {
      await machines.untilReady(added);
      await machines.updateOneByOne(machines.outdated.slice(0, rollout === 'partial' ? 1 : undefined));
    }
  }

  /** Null if the operator lacks the machines. A witness stays only beside two members. */
  private resizedList({ removes, adds = 0 }: ListChange): MemberLists | null {
    const { scene, roster, machines } = this.context;
    const { members, hosts } = roster;
    const removed =
      removes === 'down'
        ? hosts.filter((host) => machines.isDown(host))
        : removes
          ? select(members, removes)
          : [];
    const kept = members.filter((host) => !removed.includes(host));
    const witnesses = roster.witnesses.filter((host) => !removed.includes(host));
    const [minLength, maxLength] = listLengthsOf((scene.plan as ServedPlan).topology);
    const wantedCount = adds === 'as many' ? removed.length : adds;
    const addedCount = Math.min(
      Math.max(wantedCount, minLength - witnesses.length - kept.length),
      maxLength - kept.length,
    );
    // Machines that share no member with the group would form another one.
    if (kept.length === 0 || addedCount > roster.spareCount) return null;
    const next = [...kept, ...roster.newMachines(addedCount)];
    return { members: next, witnesses: next.length < minLength ? witnesses : [] };
  }

  private listWithWitness(witness: NonNullable<ListChange['witness']>): MemberLists | null {
    const { roster } = this.context;
    const { hosts } = roster;
    if (hosts.length > 3 || roster.spareCount === 0) return null;
    if (witness === 'promoted') return { members: hosts, witnesses: [] };
    return {
      members: hosts.slice(0, 2),
      witnesses: witness === 'new' ? roster.newMachines(1) : hosts.slice(2),
    };
  }
}

function select(members: readonly string[], { count, from }: Selection): readonly string[] {
  return from === 'start' ? members.slice(0, count) : members.slice(-count);
}
