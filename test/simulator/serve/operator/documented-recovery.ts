/**
 * `documented-recovery`: when the faults have ended, the steps of docs/troubleshooting.md, docs/operating.md and docs/sharding.md make
 * `vedette status` say HEALTHY, finish the change of the layout, and let the sidecar proxy serve every slot.
 */
import { BACKUP_LOCATION } from '../../commands/command-line.js';
import type { CommandResult } from '../../commands/operator-shell.js';
import { finalMasters } from '../../run/final-masters.js';
import type { Write } from '../../workload/write-ledger.js';
import { isInRanges, lostRangesIn } from './accepted-losses.js';
import type { OperatorContext } from './context.js';

export const RECOVERY_RULE = 'documented-recovery';
export const RECOVERY_LIMIT_MS = 60_000;
const STATUS_INTERVAL_MS = 2000;
const COMMAND_TIMEOUT_MS = 20_000;
/** The exit status of `vedette status`. */
const [HEALTHY, DOWN] = [0, 2];

export class DocumentedRecovery {
  /** What keeps the group from being healthy; null: nothing. */
  problem: string | null = 'the members have not got the list';
  /** The old writes that the latest backup has. Null without a backup. */
  private backedUp: readonly Write[] | null = null;
  private unfinishedRestore: readonly string[] | null = null;

  /** @param findServerProblem tells whether the members are ready, and their servers agree */
  constructor(
    private readonly context: OperatorContext,
    private readonly findServerProblem: () => string | null,
  ) {
    const { scene, group, shell } = context;
    scene.on('command', (command) => {
      const { args } = command;
      const noteEnd = (status: number | null): void => {
        if (args[0] === 'backup' && status === 0)
          this.backedUp = [...group.acceptedLosses.oldWrites].filter(
            (write) => group.excuseOf(write) === null,
          );
        if (args[0] === 'restore' && !command.output.includes('The target is unchanged'))
          this.unfinishedRestore = status === 0 ? null : args;
      };
      shell.background(command.ended.then(noteEnd));
    });
  }

  async run(): Promise<void> {
    const { group, roster, shell, machines, probes } = this.context;
    await this.updateMembers();
    machines.updateSidecar();
    let former = '';
    for (; ; await shell.sleep(STATUS_INTERVAL_MS)) {
      await shell.until(() => this.findServerProblem() === null, STATUS_INTERVAL_MS);
      const result = await shell.run(['status', roster.members.join()], COMMAND_TIMEOUT_MS);
      const text = result.output.replace(/\s+/g, ' ');
      this.problem = result.status === HEALTHY ? null : `vedette status says ${text}`;
      const hasActed = await this.takeNextStep({ ...result, output: text }, former);
      former = text;
      if (hasActed) this.problem ??= 'a step is not complete';
      else if (this.problem === null) {
        await shell.until(() => this.findServerProblem() === null, STATUS_INTERVAL_MS);
        this.problem = this.findServerProblem();
        if (this.problem === null) break;
      }
    }
    this.problem = 'the removed members have not stopped';
    const removed = [...group.world.machines.keys()].filter((host) => !roster.members.includes(host));
    await Promise.all(removed.map((host) => machines.stop(host)));
    const findOutage = probes.watchForWrites('all');
    await shell.until(() => (this.problem = findOutage()) === null, Infinity);
  }

  /** Gives the members the operator's list and flags. */
  private async updateMembers(): Promise<void> {
    const { machines } = this.context;
    await machines.updateOneByOne(machines.outdated);
  }

  /** Resolves to whether there was a step. @param former the output of the status before */
  private async takeNextStep({ status, output }: CommandResult, former: string): Promise<boolean> {
    const { group, machines } = this.context;
    // The operator gives up data only if the same advice comes twice, because members may still be starting.
    const advised = (pattern: RegExp): string | undefined => {
      const host = pattern.exec(output)?.[1];
      return host === pattern.exec(former)?.[1] ? host : undefined;
    };
    const isStillDown = status === DOWN && former.includes('DOWN');
    const survivor =
      advised(/\$ vedette group accept-loss ([\w-]+)/) ?? (isStillDown && group.findHostOfLostShard());
    const corrupt = advised(/(node-\d+)\S* has corrupt files.*? starting with an empty data directory/);
    if (survivor) await this.acceptLoss(survivor);
    else if (corrupt !== undefined)
      await this.repair('an empty data directory', corrupt, machines.replaceDisk(corrupt));
    else if (status === DOWN) return false;
    else if (
      group.layout?.isChanging === true ||
      (status !== HEALTHY && output.includes('vedette group rebalance'))
    )
      await this.rebalance();
    else if (this.unfinishedRestore !== null) await this.runCommand('restore', this.unfinishedRestore);
    else return false;
    return true;
  }

  private async acceptLoss(host: string): Promise<void> {
    const { scene, roster, shell } = this.context;
    const { status, output } = await this.runCommand('accept-loss', ['group', 'accept-loss', host]);
    const [ranges, { backedUp }] = [lostRangesIn(output), this];
    if (status !== 0 || ranges.length === 0 || backedUp === null) return;
    const args = ['restore', '--from', BACKUP_LOCATION, roster.members.join(), '--slots', ranges.join()];
    await shell.until(() => this.findServerProblem() === null, STATUS_INTERVAL_MS);
    if ((await this.runCommand('restore', args)).status !== 0) {
      this.unfinishedRestore = args;
      return;
    }
    const databases = finalMasters(scene).map(({ service }) => service.server.keyspace.databases[0]);
    const missing = backedUp.find(
      ({ key }) => isInRanges(key, ranges) && !databases.some((each) => each.exists(key)),
    );
    if (missing !== undefined)
      scene.violate(RECOVERY_RULE, `the restore has not brought back ${missing.key}`);
  }

  private async rebalance(): Promise<void> {
    const { roster } = this.context;
    const { status, output } = await this.runCommand('rebalance', [
      'group',
      'rebalance',
      roster.members.join(),
    ]);
    if (status === 0 || !/memory/.test(output) || !roster.raiseMemory()) return;
    await this.repair('more memory', '', this.updateMembers());
  }

  private async runCommand(name: string, args: readonly string[]): Promise<CommandResult> {
    const result = await this.repair(name, '', this.context.shell.run(args, COMMAND_TIMEOUT_MS));
    if (result.status !== 0) this.problem = `vedette ${args.join(' ')} fails: ${result.output.slice(-400)}`;
    return result;
  }

  private repair<Result>(what: string, host: string, work: Promise<Result>): Promise<Result> {
    this.context.scene.emit('repaired', what, host);
    return work;
  }
}
