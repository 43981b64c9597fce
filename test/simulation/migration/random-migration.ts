/**
 * One seed of the random migration: the real steps in random order, with wrong addresses, kills and repeats, while both sides fail
 * over, restart, move slots and are cloned. The source also returns older or empty. The operator gives a flag of consent only after
 * a message has asked for it, and not always. At the end the operator must reach a serving side by following the messages.
 */
import type { Step } from '../../../src/apps/vedette/migrate/migrate-flags.js';
import { SeededRandom } from '../../../src/base/platform/virtual/index.js';
import { encodeCommands } from '../../../src/base/resp/command-writer.js';
import { keySlot } from '../../../src/base/resp/key-slot.js';
import { updateCommand } from '../../../src/instance/migration/migration-record.js';
import { PORT } from '../../support/cluster-world.js';
import { Deployments, LAYOUTS, type Layout, type SideName } from './deployments.js';
import { Invariants, missing, Violation, type Rule } from './invariants.js';
import { CORRUPT_VALUE, NewestCopies } from './newest-copies.js';
import { Operator, type Flags, type RunningStep } from './operator.js';

const ACTIONS = 14;
const MAX_FINAL_STEPS = 14;
/** Their slots are spread over three masters. */
const TAGS = [...'abcdefgh'];
const HOT_KEY = '{b}hot';

/** `diverged` is a clone from the start of the run that has had more writes than the source. */
type Return = 'last' | 'old' | 'empty' | 'diverged';

export interface Outcome {
  readonly violation: Rule | null;
  readonly log: string;
}

/** @param stoppedWritersShare the share of the runs that stop the writers instead of fencing the source */
export async function runMigration(
  seed: number,
  layouts: readonly Layout[] = LAYOUTS,
  stoppedWritersShare = 0.2,
): Promise<Outcome> {
  const run = new RandomMigration(seed, layouts[seed % layouts.length], stoppedWritersShare);
  const { operator } = run;
  try {
    await run.run();
    return { violation: null, log: operator.log.join('\n') };
  } catch (error) {
    operator.killAll();
    const log = `seed ${seed}: ${String(error)}\n${operator.log.join('\n')}`;
    if (error instanceof Violation) return { violation: error.rule, log };
    throw new Error(log, { cause: error });
  }
}

class RandomMigration {
  readonly operator: Operator;
  private readonly random: SeededRandom;
  private readonly deployments: Deployments;
  private readonly invariants: Invariants;
  private readonly newest: NewestCopies;
  private readonly areWritersStopped: boolean;
  private readonly oldSnapshots = new Map<string, string>();
  /** The keys that a rollback has given to the source, which must survive a crash. */
  private returned: readonly string[] = [];
  private move: { tag: string; from: string; to: string; isAbandoned: boolean } | null = null;
  private keyCount = 0;
  private writeCount = 0;
  private faultCount = 0;
  private isHistoryBroken = false;
  private isSourceGone = false;
  /** The source has lost so much that the target's copy must be kept. */
  private isProtected = false;
  private readonly secureWhenFollowing = new Map<RunningStep, () => void>();

  constructor(seed: number, layout: Layout, stoppedWritersShare: number) {
    this.random = new SeededRandom(`migration ${seed}`);
    const deployments = (this.deployments = new Deployments(layout, String(seed)));
    this.areWritersStopped = layout !== 'nat' && this.random.chance(stoppedWritersShare);
    deployments.world.call('other', 'MSET', 'unrelated', 1, '{a}0', 2);
    this.invariants = new Invariants(deployments, this.areWritersStopped);
    this.newest = new NewestCopies(deployments);
    this.operator = new Operator(
      deployments,
      this.invariants,
      this.areWritersStopped ? { writersStopped: true } : {},
    );
    this.operator.note(`layout ${layout}${this.areWritersStopped ? ', with stopped writers' : ''}`);
  }

  async run(): Promise<void> {
    const { deployments, operator, random } = this;
    this.addKeys(8);
    for (const name of deployments.names.source) {
      deployments.world.call(name, 'SAVE');
      this.oldSnapshots.set(name, deployments.snapshotOf(name)!);
    }
    this.addKeys(80);
    if (random.chance(0.5)) this.save();
    operator.onTick = () => {
      this.newest.check();
      this.writeHotKey();
    };
    await this.runOrInterrupt(this.start(this.copyStep));
    for (let count = 0; count < ACTIONS && !this.isSourceGone; count++) await this.act();
    operator.killAll();
    await this.findWayOut(this.isSourceGone || random.chance(0.6) ? 'target' : 'source');
    await this.repeatWithWrongSource();
  }

  private get copyStep(): Step {
    return this.areWritersStopped && this.random.chance(0.7) ? 'copy' : 'follow';
  }

  /** The target has keys that the source has lost. */
  private get hasSourceLost(): boolean {
    return missing(this.invariants.owed, this.deployments.keysOf('source')).length > 0;
  }

  private async act(): Promise<void> {
    const { random, operator } = this;
    const step = (name: Step, flags?: Flags) => () => this.runOrInterrupt(this.start(name, flags));
    const { phase } = this.deployments.record();
    const choices: [weight: number, action: () => Promise<void> | void][] = [
      [phase === 'importing' || phase === undefined ? 4 : 1, step(this.copyStep)],
      [3, step('verify')],
      [0.5, step('check')],
      [3, step('cutover', random.chance(0.3) ? { verify: true } : {})],
      [phase === 'importing' ? 1 : 5, step('rollback')],
      [
        phase === 'rolled-back' ? 5 : this.isHistoryBroken ? 2 : 0.5,
        () => this.abort(random.chance(0.3), 0.5),
      ],
      [phase === undefined ? 0 : 3, () => this.useWrongAddress()],
      [phase === undefined ? 0 : phase === 'complete' ? 4 : 1.5, () => this.useClone()],
      [phase === 'importing' && this.isHistoryBroken ? 3 : 0, () => this.copyWithConsent()],
      [2, () => this.addKeys(1 + random.integer(6))],
      [4, () => this.overwriteKeys(1 + random.integer(3))],
      [phase === 'complete' && this.areWritersStopped ? 4 : 0, () => this.writeToAbandonedSource()],
      [1, () => operator.killAll()],
      [phase === 'importing' ? 1.5 : 0, () => this.outdateCopy()],
      [phase === 'importing' ? 0.7 : 0, () => this.newest.suffer(() => this.corruptKey())],
      [0.4, () => this.loseSource()],
      [7, () => this.injectFault()],
    ];
    await this.choose(choices)();
    if (this.returned.length > 0 && this.move === null && random.chance(0.3))
      this.newest.suffer(() => this.crashSource('last'));
    await operator.pass(random.integer(300));
  }

  private choose<Choice>(choices: readonly (readonly [number, Choice])[]): Choice {
    let point = this.random.fraction() * choices.reduce((sum, [weight]) => sum + weight, 0);
    return choices.find(([weight]) => (point -= weight) < 0)![1];
  }

  private pick<Item>(items: readonly Item[]): Item {
    return items[this.random.integer(items.length)];
  }

  // Steps

  private start(step: Step, flags: Flags = {}): RunningStep {
    const { deployments, invariants, faultCount } = this;
    const checkVerification = invariants.beginVerification();
    const source = deployments.keysOf('source');
    const owed = [...invariants.owed].filter((key) => source.has(key));
    const running = this.operator.start(step, flags, () => {
      const isUndisturbed = faultCount === this.faultCount;
      const target = deployments.dataAt(deployments.masters('target'));
      // Only the run that commits a cutover reports a pause. A repetition verifies nothing.
      const isVerifiedCutover = flags.verify === true && running.output.includes('They paused for');
      if ((step === 'verify' || step === 'copy' || isVerifiedCutover) && isUndisturbed) checkVerification();
      if (step === 'copy' && isUndisturbed) this.secure(owed);
      if (step === 'cutover') invariants.expectKeys('the opened target lacks', invariants.owed, target);
      if (step === 'cutover') this.returned = [];
      if (step === 'rollback' && running.output.includes("has the target's data") && isUndisturbed) {
        this.returned = [...invariants.owed].filter((key) => target.has(key));
        invariants.expectKeys('the source lacks', this.returned, deployments.keysOf('source'));
      }
    });
    if (step === 'follow')
      this.secureWhenFollowing.set(running, () => faultCount === this.faultCount && this.secure(owed));
    return running;
  }

  private secure(keys: readonly string[]): void {
    const { owed, secured } = this.invariants;
    for (const key of keys) if (owed.has(key)) secured.add(key);
  }

  private async finish(running: RunningStep): Promise<RunningStep> {
    await this.operator.finish(running);
    if (running.output.includes('Following')) this.secureWhenFollowing.get(running)?.();
    return running;
  }

  /** Most of a step's time is preparation, so a kill or a fault comes shortly after it has changed something. */
  private async runOrInterrupt(running: RunningStep, share = 0.4): Promise<void> {
    const { deployments, operator, random } = this;
    if (random.chance(share)) {
      const describe = (): string =>
        JSON.stringify([
          deployments.writable('target'),
          deployments.unfenced(),
          deployments.dataAt(deployments.masters('target')).has('{a}0'),
        ]);
      const before = describe();
      await operator.pass(
        4000,
        () => !running.isAlive || running.output.includes('Following') || describe() !== before,
      );
      await operator.pass(random.integer(random.chance(0.5) ? 40 : 200));
      const event = this.choose([
        [3, 'kill'],
        [3, 'fault'],
        [1, 'overlap'],
      ] as const);
      if (event === 'kill') running.kill();
      if (event === 'fault') this.injectFault();
      if (event !== 'fault') return;
    }
    await this.finish(running);
  }

  private async useWrongAddress(): Promise<void> {
    const { deployments, operator } = this;
    const other = deployments.addressOf('other');
    const { from, to } = operator.common;
    const flags = this.pick<Flags>([
      { from: other },
      { from: other },
      { to: other },
      { to: other },
      { from: to, to: from },
      { from: to },
    ]);
    const step = this.pick<Step>(['rollback', 'rollback', 'cutover', this.copyStep, 'verify']);
    const sourceLost = step === 'cutover' && this.random.chance(0.3) ? { sourceLost: true as const } : {};
    // An empty source would be a proper target.
    if (flags.to === from && deployments.dataAt(deployments.masters('source')).size === 0) return;
    (await operator.finish(operator.start(step, { ...flags, ...sourceLost }))).kill();
  }

  /** The operator takes a clone of one side for that side. */
  private async useClone(): Promise<void> {
    const { deployments, operator } = this;
    const side = this.pick(['source', 'target', 'target'] as const);
    if (side === deployments.clusterSide) return;
    const address = deployments.clone(deployments.masters(side)[0]);
    const step = this.pick<Step>(['rollback', 'rollback', 'cutover', this.copyStep]);
    operator.note(`the ${side} is cloned`);
    (
      await operator.finish(operator.start(step, side === 'source' ? { from: address } : { to: address }))
    ).kill();
  }

  private async copyWithConsent(): Promise<void> {
    const { copyStep } = this;
    const message = (await this.finish(this.start(copyStep))).output.replaceAll(/\s+/g, ' ');
    if (!message.includes('add --replace-copy')) return;
    this.giveUpCopy(message);
    await this.finish(this.start(copyStep, { replaceCopy: true }));
  }

  /** @param consentShare how often the operator gives the flag that a refusal asks for */
  private async abort(isInterrupted: boolean, consentShare: number): Promise<void> {
    const { deployments, operator, invariants } = this;
    operator.killAll();
    await operator.pass(20);
    const { phase, operation } = deployments.record();
    const { secured, isMigrating } = invariants;
    if (phase === 'rolled-back' || (phase === 'importing' && operation === undefined)) {
      invariants.secured = new Set();
      [invariants.isMigrating, invariants.isAborting] = [false, true];
    }
    const start = (): RunningStep => operator.start('abort');
    const running = start();
    if (isInterrupted) await operator.pass(this.random.integer(60));
    if (isInterrupted) running.kill();
    const { output } = await operator.finish(running.isAlive || running.status !== null ? running : start());
    const message = output.replaceAll(/\s+/g, ' ');
    if (message.includes('--discard-copy')) {
      invariants.checkRefusalOfAbort(message, this.isHistoryBroken);
      if (this.random.chance(consentShare)) {
        this.giveUpCopy(message);
        await operator.finish(operator.start('abort', { discardCopy: true }));
      } else Object.assign(invariants, { secured, isMigrating });
    }
    invariants.isAborting = false;
  }

  private giveUpCopy(message: string): void {
    this.newest.accept(message, 'source');
    this.invariants.keepOnly(this.deployments.keysOf('source'));
    this.invariants.secured.clear();
    this.isProtected = false;
  }

  // Clients

  private get servingSide(): SideName | null {
    const { deployments, invariants } = this;
    if (invariants.isMigrating && deployments.writable('target').length > 0) return 'target';
    const isIdle = !this.areWritersStopped || (this.operator.running.length === 0 && !invariants.isMigrating);
    return isIdle && !this.hasSourceLost ? 'source' : null;
  }

  private addKeys(count: number): void {
    const { servingSide } = this;
    for (let added = 0; added < count && servingSide !== null; added++) {
      const key = `{${TAGS[this.keyCount % TAGS.length]}}${Math.floor(this.keyCount++ / TAGS.length)}`;
      if (this.write(servingSide, key)) this.invariants.owed.add(key);
    }
  }

  /** Leaves the names and the number of the keys as they are. */
  private overwriteKeys(count: number): void {
    const { servingSide } = this;
    const keys = [...this.invariants.owed];
    for (let done = 0; done < count && servingSide !== null && keys.length > 0; done++)
      this.write(servingSide, this.pick(keys));
  }

  /** An application still has the address of a source without a fence. */
  private writeToAbandonedSource(): void {
    this.operator.killAll();
    this.deployments.world.advance(20);
    if (this.deployments.record().phase === 'complete') this.write('source', `{a}stray${this.writeCount}`);
  }

  /** Returns whether the write was acknowledged. */
  private write(side: SideName, key: string): boolean {
    const { deployments } = this;
    const [owner, value] = [deployments.ownerOf(side, key), String(++this.writeCount)];
    const isAcknowledged = owner !== undefined && deployments.world.call(owner, 'SET', key, value) === 'OK';
    if (isAcknowledged) this.newest.acknowledge(key, value);
    return isAcknowledged;
  }

  private writeHotKey(): void {
    const owner = this.areWritersStopped ? undefined : this.deployments.ownerOf('source', HOT_KEY);
    if (owner !== undefined && this.random.chance(0.1))
      this.deployments.world.send(owner, ['INCR', HOT_KEY], () => undefined);
  }

  // Faults

  private injectFault(): void {
    const { deployments, random, operator } = this;
    const { clusterSide } = deployments;
    const failOver = (side: SideName) => (): void => {
      if (deployments.failOver(side, random.chance(0.5))) operator.note(`the ${side} has failed over`);
    };
    const isSettled = this.move === null ? 1 : 0;
    this.faultCount++;
    const fault = this.choose<() => void>([
      [2 * isSettled, failOver('source')],
      [2, failOver('target')],
      [1, () => this.restartTarget()],
      [3 * isSettled, () => this.crashSource(this.pick(['old', 'old', 'empty', 'diverged'] as const))],
      [(this.returned.length > 0 ? 6 : 1) * isSettled, () => this.crashSource('last')],
      [1, () => this.save()],
      [clusterSide === 'source' ? 6 : 0, () => (this.move === null ? this.beginMove() : this.finishMove())],
      [clusterSide === 'target' ? 2 : 0, () => this.moveTargetSlot()],
    ]);
    this.newest.suffer(fault);
  }

  private save(): void {
    this.operator.note('the source saves');
    for (const name of this.deployments.running('source')) this.deployments.world.call(name, 'SAVE');
  }

  private restartTarget(): void {
    const name = this.pick(this.deployments.masters('target'));
    this.operator.note(`${name} restarts`);
    this.deployments.world.kill(name);
    this.deployments.start([name]);
  }

  /** One shard of the source crashes with its replica, and restarts from its last snapshot or with other data. */
  private crashSource(data: Return): void {
    const { deployments } = this;
    const master = this.pick(deployments.owners('source'));
    this.faultCount++;
    const isPair = (name: string): boolean =>
      deployments.clusterSide !== 'source' || (/1$/.test(name) && /1$/.test(master));
    const names = deployments.running('source').filter((name) => name === master || isPair(name));
    this.operator.note(`${names.join()} restart with data: ${data}`);
    this.isHistoryBroken = true;
    for (const name of names) deployments.world.kill(name);
    if (data !== 'last') {
      for (const name of names)
        deployments.replaceSnapshot(name, data === 'empty' ? null : this.oldSnapshots.get(master)!);
      this.returned = [];
    }
    deployments.startSources(names);
    if (data === 'diverged')
      for (const tag of TAGS) deployments.world.call(master, 'SET', `{${tag}}padding`, 'x'.repeat(20_000));
    this.noteLossOfSource();
  }

  private noteLossOfSource(): void {
    const { deployments, invariants } = this;
    const source = new Set(deployments.dataAt(deployments.masters('source')).keys());
    const { phase } = deployments.record();
    if (phase === 'rolled-back')
      invariants.expectKeys('a crash after the rollback has lost', this.returned, source);
    this.returned = [];
    if (phase === 'complete' || phase === 'exporting') return;
    const target = deployments.keysOf('target');
    const isProtected = missing(invariants.secured, source).length > 0;
    const wasProtected = this.isProtected && phase === 'importing';
    this.isProtected = (isProtected && (phase === 'importing' || phase === 'releasing')) || wasProtected;
    invariants.keepOnly(
      this.isProtected ? new Set([...invariants.secured].filter((key) => target.has(key))) : source,
    );
  }

  /** The follower misses more writes than the backlog holds, so the next one begins a new full copy. */
  private async outdateCopy(): Promise<void> {
    const { deployments, operator } = this;
    operator.killAll();
    operator.note('the backlog overflows');
    const owner = deployments.ownerOf('source', HOT_KEY)!;
    for (let count = 0; count < 8 && !this.areWritersStopped; count++)
      deployments.world.call(owner, 'SET', '{b}large', String(count).repeat(30_000));
    const running = this.start(this.copyStep);
    if (this.random.chance(0.7)) return await this.runOrInterrupt(running, 0.8);
    const isReplacing = (): boolean => !deployments.dataAt(deployments.masters('target')).has('{a}0');
    await operator.pass(4000, () => !running.isAlive || isReplacing());
    await this.loseSource();
  }

  /** Gives the verification something to find. */
  private corruptKey(): void {
    const key = `{${this.pick(TAGS)}}0`;
    const owner = this.deployments.ownerOf('target', key);
    const batch = encodeCommands([['SET', key, CORRUPT_VALUE, 'XX']]).latin1Slice();
    this.operator.note(`the target's ${key} is corrupted`);
    this.faultCount++;
    if (owner !== undefined)
      this.deployments.world.call(owner, ...updateCommand({ phase: 'importing' }, {}), batch);
  }

  private beginMove(): void {
    const { deployments, random } = this;
    const tag = `{${this.pick(TAGS)}}`;
    const from = deployments.ownerOf('source', tag)!;
    const to =
      random.chance(0.6) && from !== 'spare'
        ? 'spare'
        : this.pick(deployments.owners('source').filter((name) => name !== from));
    const isAbandoned = !deployments.owners('source').includes(to) && random.chance(0.3);
    this.operator.note(
      `half of ${tag} moves from ${from} to ${to}${isAbandoned ? ', and the move is abandoned' : ''}`,
    );
    this.move = { tag, from, to, isAbandoned };
    this.isHistoryBroken = true;
    this.moveKeys(this.move, 0.5);
    if (isAbandoned)
      for (const name of [from, to])
        deployments.world.call(name, 'CLUSTER', 'SETSLOT', keySlot(tag), 'STABLE');
  }

  /**
   * Returns whether the keys have moved. A fence prevents that. After an abandoned move a client may have written a moved key again,
   * so the owner's value replaces the other one, as with `--cluster-replace`.
   */
  private moveKeys({ tag, from, to }: { tag: string; from: string; to: string }, share: number): boolean {
    const { world } = this.deployments;
    world.call(to, 'CLUSTER', 'SETSLOT', keySlot(tag), 'IMPORTING', world.id(from));
    world.call(from, 'CLUSTER', 'SETSLOT', keySlot(tag), 'MIGRATING', world.id(to));
    const keys = world.call(from, 'CLUSTER', 'GETKEYSINSLOT', keySlot(tag), 1000) as string[];
    const moved = keys.slice(0, Math.ceil(keys.length * share));
    return (
      moved.length === 0 ||
      world.call(from, 'MIGRATE', world.address(to), PORT, '', 0, 1000, 'REPLACE', 'KEYS', ...moved) === 'OK'
    );
  }

  private finishMove(): void {
    const { move, deployments } = this;
    const { world } = deployments;
    if (move === null) return;
    const slot = keySlot(move.tag);
    const isMoved = this.moveKeys(move, 1);
    if (!isMoved && world.call(move.to, 'CLUSTER', 'COUNTKEYSINSLOT', slot) !== 0) return;
    for (const name of [move.to, move.from])
      world.call(name, 'CLUSTER', 'SETSLOT', slot, ...(isMoved ? ['NODE', world.id(move.to)] : ['STABLE']));
    world.advance(300);
    this.operator.note(`the move of ${move.tag} is ${isMoved ? 'complete' : 'cancelled'}`);
    this.move = null;
    this.returned = [];
  }

  /** A closed target moves no keys, so its slot is an empty one. */
  private moveTargetSlot(): void {
    const { deployments } = this;
    const { world } = deployments;
    const tag = deployments.writable('target').length > 0 ? `{${this.pick(TAGS)}}` : '{empty}';
    const from = deployments.ownerOf('target', tag)!;
    const to = this.pick(deployments.owners('target').filter((name) => name !== from));
    const isMoved = this.moveKeys({ tag, from, to }, 1);
    for (const name of [to, from])
      world.call(
        name,
        'CLUSTER',
        'SETSLOT',
        keySlot(tag),
        ...(isMoved ? ['NODE', world.id(to)] : ['STABLE']),
      );
    world.advance(300);
    this.operator.note(`${tag} of the target ${isMoved ? 'has moved' : 'cannot move'} from ${from} to ${to}`);
  }

  /** The whole source is lost for good, if the target has had a complete copy. */
  private async loseSource(): Promise<void> {
    const { deployments, invariants, operator } = this;
    if (invariants.secured.size === 0) return;
    operator.note('the source is gone');
    this.newest.suffer(() => {
      for (const name of [
        ...deployments.names.source,
        ...(deployments.layout === 'sentinel' ? ['sentinel'] : []),
      ])
        deployments.world.kill(name);
    });
    if (deployments.record().phase === 'importing') this.newest.keepFormerCopy(invariants.secured);
    this.isSourceGone = true;
    this.returned = [];
    this.faultCount++;
    this.move = null;
    invariants.keepOnly(
      deployments.record().phase === 'complete' ? invariants.owed : new Set(invariants.secured),
    );
    const running = this.start('cutover', { sourceLost: true });
    await operator.pass(this.random.integer(200), () => !running.isAlive);
  }

  // The end

  private async findWayOut(goal: SideName): Promise<void> {
    const { deployments, operator, invariants } = this;
    operator.note(`the operator wants the ${goal} to serve`);
    let flags: Flags = {};
    for (let count = 0; count < MAX_FINAL_STEPS; count++) {
      const step = goal === 'target' ? 'cutover' : 'rollback';
      const { status, output } = await this.finish(
        this.start(step, this.isSourceGone ? { sourceLost: true } : flags),
      );
      await operator.pass(20);
      const isServing = deployments.writable(goal).length === deployments.owners(goal).length;
      if (isServing && (status === 0 || output.includes('No migration'))) {
        // A source that has lost keys before the cutover cannot get them back.
        if (goal === 'target' || !this.isProtected)
          invariants.expectKeys(
            `the serving ${goal} lacks`,
            invariants.owed,
            deployments.dataAt(deployments.masters(goal)),
          );
        return;
      }
      flags = { ...flags, ...(await this.followAdvice(output, goal)) };
    }
    throw new Violation('way-out', `the messages do not lead to a serving ${goal}`);
  }

  /**
   * After the cutover no comparison of data hides a wrong `--from`, because a repetition only sets the fence. Few random actions come that
   * late, so every run ends with this mistake.
   */
  private async repeatWithWrongSource(): Promise<void> {
    const { deployments, operator } = this;
    if (deployments.record().phase !== 'complete') return;
    await operator.finish(operator.start('cutover', { from: deployments.addressOf('other') }));
    await operator.pass(20);
  }

  /** Does what a message says. Resolves to the flags for the next attempt. */
  private async followAdvice(output: string, goal: SideName, depth = 0): Promise<Flags> {
    const { deployments, operator, invariants } = this;
    // The check wraps its lines.
    const message = output.replaceAll(/\s+/g, ' ');
    const step = /`vedette migrate (follow|copy|abort|rollback)`/.exec(message)?.[1] as Step | undefined;
    if (/--cluster fix|is moving/.test(message)) this.finishMove();
    else if (message.includes('add its real address'))
      operator.common = {
        ...operator.common,
        from: deployments.names.source.map((name) => deployments.addressOf(name)).join(),
      };
    else if (message.includes('stop the source and use') && goal === 'target' && invariants.secured.size > 0)
      await this.loseSource();
    else if (message.includes('add --replace-source')) {
      this.newest.accept(message, 'target');
      invariants.keepOnly(deployments.keysOf('target'));
      return { replaceSource: true };
    } else if (message.includes('add --replace-copy') || step === 'abort') {
      this.giveUpCopy(message);
      if (step === 'abort') await this.abort(false, 1);
      else await this.finish(this.start('follow', { replaceCopy: true }));
    } else if (step !== undefined) {
      const next = await this.finish(this.start(step));
      if (next.status !== 0 && !next.output.includes('Following') && depth < 2)
        await this.followAdvice(next.output, goal, depth + 1);
    }
    return {};
  }
}
