/** Applies a burst under writes. Then a minority stays away, and at last all voters run. No operator helps. */
import type { Burst, Step } from './plans.js';
import { Voters, WITNESS, type Files } from './voters.js';

const SERVING_MS = 20_000;
/** As in Redis, sentinels wait for two periods of INFO when their master has become a replica. */
const SENTINELS_MS = 20_000;
/** A group that may wait has this time to serve with a loss. */
const WAITING_MS = 3500;
/** A step waits this long at most for a state. */
const STATE_MS = 800;
/** The size of a value that does not fit into the backlog. */
const LARGE_BYTES = 40_000;
const WRITE_AND_LIST = "redis.call('SET', 'last', 1) return redis.call('KEYS', '*')";

export class BurstRun {
  private readonly group: Voters;
  private readonly acknowledged: string[] = [];
  private readonly lost = new Set<string>();
  private readonly repairs: (() => void)[] = [];
  private readonly backups = new Map<string, Files>();
  /** The servers that were told to change `appendfsync`. */
  private readonly switched = new Set<string>();
  private writeCount = 0;
  private openOrders = 0;
  private hasLostDisk = false;
  /** The machines that may have lost writes which they have confirmed. */
  private readonly forgetful = new Set<string>();

  constructor(private readonly burst: Burst) {
    this.group = new Voters(burst);
    this.awaitSpareVoter();
    this.group.advance(300);
    this.apply('back-up');
  }

  /** Returns the acknowledged writes that are lost against the promise. @throws Error if the group does not serve when it must */
  execute(): string[] {
    const { burst, forgetful } = this;
    const { names, founders } = this.group;
    for (const { action, target, until } of burst.steps) {
      this.write();
      this.apply(action, this.nameOf(target));
      this.write();
      this.wait(until);
    }
    this.apply('fix');
    const spareCount = founders.length >> 1;
    if (burst.shape === 'directed') {
      // Without its timer a group elects by itself only after all servers have stopped.
      for (const name of names) this.apply('kill', name);
    } else {
      const absent = [...names, ...names].slice(burst.absent, burst.absent + spareCount);
      for (const name of absent) this.apply('kill', name);
      const hasCopies = burst.shape === 'witness' ? absent.includes(WITNESS) : forgetful.size === 0;
      const mustServe = hasCopies && !this.hasLostDisk && names.length === founders.length;
      this.read(
        names.filter((name) => !absent.includes(name)),
        mustServe,
      );
    }
    this.read(names, true);
    if (burst.shape !== 'directed') this.awaitSpareVoter();
    return forgetful.size > (burst.shape === 'witness' ? 0 : spareCount) ? [] : [...this.lost];
  }

  /** Waits for a master that acknowledges a write, and notes which writes it lacks. */
  private read(present: readonly string[], mustServe: boolean): void {
    const { group } = this;
    const replies: unknown[] = [];
    const limitMs = SERVING_MS + (this.burst.shape === 'sentinels' ? SENTINELS_MS : 0);
    const endMs = group.nowMs + (mustServe ? limitMs : WAITING_MS);
    while (group.nowMs < endMs) {
      // A server may still have been stopping.
      for (const name of present) this.apply('start', name);
      const expected = [...this.acknowledged];
      for (const name of group.masters)
        group.send(name, ['EVAL', WRITE_AND_LIST, 0], (keys) => {
          if (!Array.isArray(keys)) return;
          replies.push(keys);
          for (const key of expected) if (!keys.includes(key)) this.lost.add(key);
        });
      group.advance(250);
      if (replies.length > 0) return;
    }
    if (mustServe) throw new Error(`The group does not serve. ${group.describe()}`);
  }

  private awaitSpareVoter(): void {
    const { group } = this;
    const isSafe = (): boolean => {
      this.apply('start-all');
      return group.names.some((name) => group.stateOf(name)?.status().leadership?.survivesFailure === true);
    };
    group.untilHolds(isSafe, SERVING_MS, () => `The group survives no failure. ${group.describe()}`);
  }

  private apply(action: Step['action'], name = 'a'): void {
    const { group, repairs, burst } = this;
    const { names } = group;
    const { network } = group.virtualWorld;
    const process = group.processOf(name);
    const isShard = burst.shape === 'shard';
    const actions: Record<Step['action'], () => unknown> = {
      kill: () => process.isAlive && process.kill(),
      power: () => {
        if ((burst.fsync === 'everysec' || this.switched.has(name)) && name !== WITNESS)
          this.forgetful.add(name);
        process.host.powerLoss({ torn: true });
      },
      stop: () => process.isAlive && process.signal('SIGTERM'),
      restart: () => (['kill', 'start'] as const).forEach((each) => this.apply(each, name)),
      blackout: () => names.forEach((each) => this.apply('power', each)),
      start: () => group.start(name),
      'start-all': () => names.forEach((each) => this.apply('start', each)),
      pause: () => {
        process.pause();
        repairs.push(() => process.resume());
      },
      cut: () => repairs.push(network.partition([name], [this.nameOf(names.indexOf(name) + 1)])),
      isolate: () =>
        repairs.push(
          network.partition(
            [name],
            names.filter((each) => each !== name),
          ),
        ),
      'hang-disk': () => repairs.push(process.host.disk.faults.hang('')),
      fix: () => repairs.splice(0).forEach((repair) => repair()),
      'hand-over': () => this.order(name, isShard ? 'CLUSTER FAILOVER' : 'FAILOVER'),
      // A server that has never met the group would begin another one.
      promote: () =>
        group.stateOf(name)?.record &&
        this.order(name, isShard ? 'CLUSTER FAILOVER FORCE' : 'REPLICAOF NO ONE'),
      rewrite: () => this.order(name, 'BGREWRITEAOF'),
      'switch-fsync': () => {
        this.switched.add(name);
        this.order(name, `CONFIG SET appendfsync ${burst.fsync === 'always' ? 'everysec' : 'always'}`);
      },
      'restart-decider': () => group.restartDecider(),
      'large-write': () => this.write('x'.repeat(LARGE_BYTES)),
      join: () => burst.shape === 'witness' || isShard || group.join(),
      'back-up': () => names.forEach((each) => this.backups.set(each, group.filesOf(each))),
      restore: () => this.replaceDisk(name, this.backups.get(name) ?? []),
      'lose-disk': () => this.replaceDisk(name, []),
    };
    actions[action]();
  }

  private order(name: string, command: string): void {
    if (name === WITNESS) return;
    this.openOrders++;
    this.group.send(name, command.split(' '), () => this.openOrders--);
  }

  /** One disk at most. A group without a timer would need an operator, and beside a witness either copy may be the only one that counts. */
  private replaceDisk(name: string, files: Files): void {
    const { shape } = this.burst;
    if (this.hasLostDisk || !this.group.hasTimer || (shape === 'witness' && name !== WITNESS)) return;
    // A promotion that is under way would reach the empty server.
    if (this.openOrders > 0) return;
    this.hasLostDisk = true;
    if (name !== WITNESS) this.forgetful.add(name);
    this.group.replaceDisk(name, files);
  }

  private write(value = 'value'): void {
    for (const name of this.group.masters) {
      const key = `key-${this.writeCount++}`;
      this.group.send(name, ['SET', key, value], (reply) => reply === 'OK' && this.acknowledged.push(key));
    }
  }

  private wait(until: Step['until']): void {
    const { group } = this;
    if (typeof until === 'number') return group.advance(until);
    const formerMasters = group.masters;
    const isReached = {
      campaign: (name: string) => group.stateOf(name)?.stateName === 'standing',
      victory: (name: string) => group.stateOf(name)?.isLeading && !formerMasters.includes(name),
      discard: (name: string) => group.stateOf(name)?.isDiscarded,
      change: (name: string) => group.stateOf(name)?.status().isChangingMembers,
    }[until]!;
    for (let leftMs = STATE_MS; leftMs > 0 && !group.names.some(isReached); leftMs--) group.advance(1);
  }

  private nameOf(target: Step['target'] | number): string {
    const { group } = this;
    if (typeof target === 'number') return group.names[target % group.names.length];
    const candidate = group.names.find((name) => group.stateOf(name)?.stateName === 'standing');
    return (target === 'candidate' ? candidate : undefined) ?? group.masters.at(-1) ?? 'a';
  }
}
