/**
 * `documented-recovery`: when the faults have ended, the steps of docs/troubleshooting.md and docs/operating.md make
 * `vedette status` say HEALTHY, finish the change of the layout, and let the sidecar proxy serve every slot.
 */
import { shardCountOf } from '../../../../src/member/model/shard-layout.js';
import { BACKUP_LOCATION } from '../../commands/command-line.js';
import type { CommandResult } from '../../commands/operator-shell.js';
import { finalMasters } from '../../run/final-masters.js';
import type { Write } from '../../workload/write-ledger.js';
import { isInRanges, lostRangesIn } from './accepted-losses.js';
import type { OperatorContext } from './context.js';

const RULE = 'documented-recovery';
/** The time limits for the entire recovery, and for the time after its last successful step. */
const TOTAL_LIMIT_MS = 120_000;
const STALL_LIMIT_MS = 25_000;
const STATUS_INTERVAL_MS = 2000;
/** A member of a group that is down never becomes ready. */
const READY_TIMEOUT_MS = 6000;
const COMMAND_TIMEOUT_MS = 20_000;
/** The exit status of `vedette status`. */
const [HEALTHY, DOWN] = [0, 2];

export class DocumentedRecovery {
  /** What keeps the group from being healthy; null: nothing. */
  private problem: string | null = null;
  private progressMs = 0;
  /** The old writes that the latest backup has. Null without a backup. */
  private backedUp: readonly Write[] | null = null;
  private unfinishedRestore: readonly string[] | null = null;
  /**
   * The arguments of an interrupted restore. It may have changed nothing and would then be refused, so it is repeated only if the status
   * recommends it.
   */
  private interruptedRestore: readonly string[] | null = null;

  /** @param findServerProblem tells whether the members are ready, and their servers agree */
  constructor(
    private readonly context: OperatorContext,
    private readonly findServerProblem: () => string | null,
  ) {
    const { scene, group, shell } = context;
    scene.on('command', (command) => {
      const { args } = command;
      const recordExit = (status: number | null): void => {
        if (args[0] === 'backup' && status === 0)
          this.backedUp = [...group.acceptedLosses.oldWrites].filter(
            (write) => group.excuseOf(write) === null,
          );
        if (args[0] !== 'restore') return;
        if (status === 0) this.unfinishedRestore = null;
        else if (command.output.includes('Run the same command again')) this.unfinishedRestore = args;
        else if (status === null) this.interruptedRestore = args;
      };
      shell.background(command.ended.then(recordExit));
    });
  }

  /** Resolves when the group has recovered, or the rule is broken. */
  async run(): Promise<void> {
    const { scene, group, shell } = this.context;
    const startMs = scene.nowMs;
    let isDone = false;
    shell.background(this.followManual().then(() => (isDone = true)));
    await shell.until(() => isDone || scene.nowMs - this.progressMs > STALL_LIMIT_MS, TOTAL_LIMIT_MS);
    if (!isDone)
      scene.violate(
        RULE,
        `after ${Math.round((scene.nowMs - startMs) / 1000)} s ${this.problem}${group.describe()}`,
      );
    group.acceptedLosses.close();
  }

  private async followManual(): Promise<void> {
    const { scene, group, roster, shell, machines, probes } = this.context;
    await this.updateMembers();
    machines.updateSidecar();
    let former = '';
    for (; ; await shell.sleep(STATUS_INTERVAL_MS)) {
      await shell.until(() => this.findServerProblem() === null, STATUS_INTERVAL_MS);
      const result = await shell.run(['status', roster.members.join()], COMMAND_TIMEOUT_MS);
      const text = result.output.replace(/\s+/g, ' ');
      if (result.status !== HEALTHY) this.problem = `vedette status says ${text}`;
      const hasActed = await this.runNextStep({ ...result, output: text }, former);
      former = text;
      if (!hasActed && result.status === HEALTHY) {
        await shell.until(() => this.findServerProblem() === null, STATUS_INTERVAL_MS);
        this.problem = this.findServerProblem();
        if (this.problem === null) break;
      }
    }
    this.problem = 'the removed members have not stopped';
    const removed = [...group.world.machines.keys()].filter((host) => !roster.hosts.includes(host));
    await Promise.all(removed.map((host) => machines.stop(host)));
    this.progressMs = scene.nowMs;
    const findOutage = probes.watchForWrites('all');
    await shell.until(() => (this.problem = findOutage()) === null, Infinity);
  }

  /** Gives the members the operator's list and flags. */
  private async updateMembers(): Promise<void> {
    const { scene, machines } = this.context;
    this.problem = 'a member does not stop';
    this.progressMs = scene.nowMs;
    for (const host of machines.outdated) {
      await machines.update(host);
      await machines.untilReady([host], READY_TIMEOUT_MS);
      this.progressMs = scene.nowMs;
    }
  }

  /** Resolves to whether there was a step. @param former the output of the status before */
  private async runNextStep({ status, output }: CommandResult, former: string): Promise<boolean> {
    const { group, roster } = this.context;
    // The operator gives up data only if the same advice comes twice, because members may still be starting.
    const advised = (pattern: RegExp): string | undefined => {
      const [now, before] = [output, former].map((text) =>
        [...text.matchAll(new RegExp(pattern, 'g'))].map(([, subject]) => subject),
      );
      return now.find((subject) => before.includes(subject));
    };
    const survivor = advised(/\$ \S*vedette group accept-loss ([\w-]+)/);
    const refusesDirectory = (host: string): boolean =>
      group.world.machine(host).failure?.message.includes('move the directory away') === true;
    const corrupt =
      advised(
        /(node-\d+)\S* has corrupt files: (?:(?!has corrupt).)*? starting with an empty data directory/,
      ) ??
      // A member that the list no longer has may still hold a shard, and the status then names it.
      [...roster.hosts, ...(output.match(/node-\d+/g) ?? [])].find(refusesDirectory);
    const removable = advised(
      /(node-\d+\S* has corrupt files: \S+) (?:(?!has corrupt).)*? that file, or remove it/,
    );
    const strays = (advised(/If that is a mistake, stop (.+?)\./)?.match(/node-\d+/g) ?? []).filter(
      (host) => !roster.hosts.includes(host),
    );
    const jointList = advised(/first give all members the list (\S+)\./)?.match(/node-\d+/g);
    const consent = advised(/\$ \S*vedette group ((?:start-empty|adopt-sidecars) [\w-]+)/)?.split(' ');
    const lowerCount = /\$ \S*vedette group reshard \S+ --shards (\d+)/.exec(output)?.[1];
    if (survivor !== undefined) await this.acceptLoss(survivor);
    else if (consent !== undefined) await this.runCommand(consent[0], ['group', ...consent]);
    else if (removable !== undefined)
      await this.removeFile(removable.split(/[:/ ]/)[0], removable.split(' ').at(-1)!);
    else if (corrupt !== undefined) await this.emptyDirectory(corrupt);
    else if (jointList) await this.useList(jointList);
    else if (mentionsMemory(output) && roster.raiseMemory()) await this.restartWithMoreMemory();
    else if (output.includes('has a wrong clock') && this.synchronizeClocks()) return true;
    else if (status === DOWN) return false;
    else if (strays.length > 0) await this.stopMembers(strays);
    else if (lowerCount !== undefined) await this.rollBackAndRepeat(lowerCount);
    else if (this.needsRebalance(output)) await this.rebalance();
    else if (this.unfinishedRestore !== null) await this.runCommand('restore', this.unfinishedRestore);
    else if (this.interruptedRestore !== null && status !== HEALTHY && output.includes('restore'))
      await this.runCommand('restore', this.interruptedRestore);
    else return false;
    return true;
  }

  private needsRebalance(output: string): boolean {
    const { group, roster } = this.context;
    if (roster.isCluster) return /\$ \S*vedette group rebalance/.test(output);
    return group.layout?.isChanging === true || problemsIn(output).includes('vedette group rebalance');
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
    if (missing !== undefined) scene.violate(RULE, `the restore has not brought back ${missing.key}`);
  }

  private async rebalance(): Promise<void> {
    const { roster } = this.context;
    const { status, output } = await this.runCommand('rebalance', [
      'group',
      'rebalance',
      roster.members.join(),
    ]);
    if (status !== 0 && mentionsMemory(output) && roster.raiseMemory()) await this.restartWithMoreMemory();
  }

  private async rollBackAndRepeat(lowerCount: string): Promise<void> {
    const { group, roster } = this.context;
    const goal = String(shardCountOf(group.layout!));
    for (const count of [lowerCount, goal]) {
      const args = ['group', 'reshard', roster.members.join(), '--shards', count];
      if ((await this.runCommand('reshard', args)).status !== 0) return;
    }
  }

  /** False if no clock was wrong. */
  private synchronizeClocks(): boolean {
    const { scene, group } = this.context;
    const { machines, virtualWorld } = group.world;
    const wrong = [...machines.keys()]
      .flatMap((host) => [...virtualWorld.host(host).processes])
      .filter(({ wallClockOffsetMs }) => wallClockOffsetMs !== 0);
    if (wrong.length === 0) return false;
    for (const process of wrong) process.wallClockOffsetMs = 0;
    scene.emit('repaired', 'synchronized clocks', '');
    this.progressMs = scene.nowMs;
    return true;
  }

  private async restartWithMoreMemory(): Promise<void> {
    this.context.scene.emit('repaired', 'more memory', '');
    await this.updateMembers();
  }

  private async useList(hosts: readonly string[]): Promise<void> {
    const { scene, roster, machines } = this.context;
    scene.emit('repaired', 'a list of the old and the new members', hosts.join());
    roster.members = hosts.filter((host) => !roster.witnesses.includes(host));
    await this.updateMembers();
    machines.updateSidecar();
  }

  private async stopMembers(hosts: readonly string[]): Promise<void> {
    const { scene, machines } = this.context;
    scene.emit('repaired', 'a stop of members with an old list', hosts.join());
    await Promise.all(hosts.map((host) => machines.stop(host)));
    this.progressMs = scene.nowMs;
  }

  private async removeFile(host: string, path: string): Promise<void> {
    const { scene, machines } = this.context;
    scene.emit('repaired', `a removal of ${path}`, host);
    await machines.removeFile(host, path);
    this.progressMs = scene.nowMs;
  }

  private async emptyDirectory(host: string): Promise<void> {
    const { scene, machines } = this.context;
    scene.emit('repaired', 'an empty data directory', host);
    await machines.replaceDisk(host);
    this.progressMs = scene.nowMs;
  }

  private async runCommand(name: string, args: readonly string[]): Promise<CommandResult> {
    const { scene, shell } = this.context;
    scene.emit('repaired', name, '');
    const result = await shell.run(args, COMMAND_TIMEOUT_MS);
    if (result.status === 0) this.progressMs = scene.nowMs;
    else this.problem = `vedette ${args.join(' ')} fails: ${result.output.slice(-400).replaceAll('\n', ' ')}`;
    return result;
  }
}

/** The status prints its advice last, except for a warning. */
function problemsIn(output: string): string {
  return output.startsWith('HEALTHY') ? '' : output.split('advice:')[0];
}

function mentionsMemory(output: string): boolean {
  // Unequal limits that hold the data are only an advice.
  return output.includes('too little memory') || problemsIn(output).includes('memory');
}
