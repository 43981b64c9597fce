/**
 * An operator who handles volumes carelessly: boots without them, rolls one back, clones them, and gives or withholds consent.
 * Such a run has several groups, so it has its own ground truth (checkers/known-dataset.ts).
 */
import { SeededRandom } from '../../../../src/base/platform/virtual/index.js';
import type { DataEvidence } from '../../../../src/member/model/dataset-identity.js';
import { originOf } from '../../../../src/replication/dataset/identity.js';
import { KnownDataset } from '../../checkers/known-dataset.js';
import { oneOf, shuffled } from '../../plan/draw.js';
import { copyDirectory } from '../mistakes.js';
import { DIRECTORY, ServedWorld, type ServedOptions } from '../served-world.js';

const MEMBERS = ['a', 'b', 'c'];
const SIDECAR = 'app';
const LIMIT_MS = 60_000;
/** Long enough for an election, and for the peers to store a generation of a volume. */
const SETTLE_MS = 4000;

export const VOLUME_STEPS = [
  'boot without volumes, and mount them again',
  'lose all volumes, and consent',
  'roll one volume back while the master is down',
  'roll all volumes back',
  'clone, separate and flush',
  'put an old snapshot beside the AOF',
  'restart the sidecar',
] as const;
export type VolumeStep = (typeof VOLUME_STEPS)[number];

export interface VolumePlan {
  readonly seed: string;
  readonly shardCount?: number;
  /** What knows the former group when the members start without their volumes. Except with `sidecar`, the sidecar is down then. */
  readonly evidence: 'backup' | 'marker' | 'sidecar';
  readonly steps: readonly VolumeStep[];
}

export function drawVolumePlan(seed: string): VolumePlan {
  const random = new SeededRandom(`volumes/${seed}`);
  return {
    seed,
    shardCount: oneOf(random, [undefined, undefined, 1]),
    evidence: oneOf(random, ['backup', 'marker', 'sidecar'] as const),
    steps: Array.from({ length: 3 }, () => oneOf(random, VOLUME_STEPS)),
  };
}

/** Returns the first rule that the plan breaks; null if it breaks none. */
export function runVolumePlan(plan: VolumePlan): { rule: string; report: string } | null {
  const operator = new VolumeOperator(plan);
  for (const [index, step] of plan.steps.entries()) {
    operator.runStep(step);
    const { violation } = operator.checker;
    if (violation !== null)
      return {
        rule: violation.rule,
        report: `${violation.text}, in step ${index + 1} of ${JSON.stringify(plan)}`,
      };
  }
  return null;
}

class VolumeOperator {
  readonly checker: KnownDataset;
  private readonly world: ServedWorld;
  private readonly random: SeededRandom;
  private readonly options: ServedOptions;
  private cloneCount = 0;

  constructor(private readonly plan: VolumePlan) {
    this.random = new SeededRandom(`volumes/${plan.seed}/steps`);
    this.world = new ServedWorld({ seed: plan.seed });
    this.options = {
      members: MEMBERS,
      shardCount: plan.shardCount,
      markerFile: plan.evidence === 'marker' ? '/marker.json' : undefined,
    };
    this.checker = new KnownDataset(this.world);
    this.startSidecar();
    this.start(MEMBERS);
    this.checker.expectService(SIDECAR);
  }

  runStep(step: VolumeStep): void {
    this.steps[step]();
    if (this.checker.violation === null) this.checker.expectService(SIDECAR);
  }

  private readonly steps: Record<VolumeStep, () => void> = {
    'boot without volumes, and mount them again': () => {
      this.stop(MEMBERS);
      const mounts = MEMBERS.map((host) => this.diskOf(host).snapshot());
      this.bootEmpty();
      for (const host of MEMBERS) this.world.losePower(host);
      for (const mount of mounts) mount();
      this.start(MEMBERS);
    },
    'lose all volumes, and consent': () => {
      this.bootEmpty();
      this.checker.excuseAll();
      this.world.adminCommand(
        oneOf(this.random, MEMBERS),
        this.plan.evidence === 'sidecar' && this.random.chance(0.5) ? 'adopt-sidecars' : 'start-empty',
      );
    },
    'roll one volume back while the master is down': () => {
      const { world, checker } = this;
      const master = world.mastersOf(this.plan.shardCount).find((host) => MEMBERS.includes(host))!;
      const [victim, lagging] = shuffled(
        this.random,
        MEMBERS.filter((host) => host !== master),
      );
      this.stop([victim]);
      const rollBack = this.diskOf(victim).snapshot();
      this.start([victim]);
      world.advance(SETTLE_MS);
      const servers = world.components.members.filter(({ host }) => host.name === lagging);
      const names = servers.map(({ name }) => (name === lagging ? `${lagging}/server` : name));
      const heal = world.virtualWorld.network.partition(names, [master, victim]);
      checker.expectService(SIDECAR);
      // The kernel of a killed master would still deliver the write. The master's disk must keep it.
      world.kill(master);
      world.virtualWorld.host(master).switchOff();
      world.losePower(victim);
      heal();
      rollBack();
      world.start(victim);
      world.advance(SETTLE_MS);
      checker.probe(SIDECAR);
      if (checker.violation === null) this.start(MEMBERS);
    },
    'roll all volumes back': () => {
      this.stop(MEMBERS);
      const rollbacks = MEMBERS.map((host) => this.diskOf(host).snapshot());
      this.start(MEMBERS);
      this.checker.expectService(SIDECAR);
      this.stop(MEMBERS);
      for (const rollBack of rollbacks) rollBack();
      this.checker.excuseAll();
      this.start(MEMBERS);
    },
    'clone, separate and flush': () => {
      const { world, checker } = this;
      const members = MEMBERS.map((host) => `${host}-${this.cloneCount}`);
      this.cloneCount++;
      for (const [index, host] of members.entries()) copyDirectory(world, MEMBERS[index], host);
      for (const host of members) world.start(host, { ...this.options, members });
      world.advance(SETTLE_MS);
      if (this.random.chance(0.7) && world.adminCommand(members[0], 'separate') === null) {
        this.untilReady(members);
        checker.call(members[0], 'FLUSHALL');
        checker.compare(members[0]);
      }
      for (const host of members) world.kill(host);
    },
    'put an old snapshot beside the AOF': () => {
      const { world } = this;
      const host = oneOf(this.random, MEMBERS);
      const path = `${DIRECTORY}${this.plan.shardCount === undefined ? '' : '/shard-1'}/dump.rdb`;
      const text = `REDIS0011\xff${'\0'.repeat(8)}`;
      this.stop([host]);
      this.diskOf(host).put(path, text);
      world.start(host);
      world.advance(SETTLE_MS);
      this.checker.checkUnloadedFile(host, path, text);
      this.diskOf(host).unlink(path);
      this.diskOf(host).syncDirectory(path.slice(0, path.lastIndexOf('/')));
      this.untilReady(MEMBERS);
    },
    'restart the sidecar': () => {
      this.world.virtualWorld.host(SIDECAR).powerLoss();
      this.startSidecar();
    },
  };

  /** Boots with empty volumes, while the operator withholds every consent. */
  private bootEmpty(): void {
    const { world, checker, plan } = this;
    const { label } = world.machine(MEMBERS[0]).member!.report.identity!;
    const backupEvidence: DataEvidence = {
      kind: 'backup',
      text: 'It has keys.',
      location: '/backup',
      origin: originOf(label),
    };
    for (const host of MEMBERS) world.loseDisk(host);
    if (plan.evidence !== 'sidecar') world.virtualWorld.host(SIDECAR).powerLoss();
    else if (this.random.chance(0.5)) this.steps['restart the sidecar']();
    this.start(MEMBERS, plan.evidence === 'backup' ? backupEvidence : undefined);
    world.advance(SETTLE_MS);
    for (const host of MEMBERS) checker.probe(host);
    if (plan.evidence !== 'sidecar') this.startSidecar();
    world.advance(SETTLE_MS);
    checker.probe(SIDECAR);
    // The evidence must outlast its source.
    if (plan.evidence !== 'sidecar' || this.random.chance(0.5)) return;
    world.virtualWorld.host(SIDECAR).powerLoss();
    this.stop(MEMBERS);
    this.start(MEMBERS);
    for (const host of MEMBERS) checker.probe(host);
    this.startSidecar();
  }

  private startSidecar(): void {
    this.world.startSidecarProxy(SIDECAR, { members: MEMBERS }, { directory: '/' });
  }

  private start(hosts: readonly string[], backupEvidence?: DataEvidence): void {
    for (const host of hosts) this.world.start(host, { ...this.options, backupEvidence });
    this.untilReady(hosts);
  }

  private stop(hosts: readonly string[]): void {
    for (const host of hosts) this.world.terminate(host);
    this.world.until(() => !hosts.some((host) => this.world.isRunning(host)), LIMIT_MS);
  }

  private untilReady(hosts: readonly string[]): void {
    this.world.until(() => hosts.every((host) => this.world.isReady(host)), LIMIT_MS);
  }

  private diskOf(host: string) {
    return this.world.virtualWorld.host(host).disk;
  }
}
