/** A durable group whose first master, `a`, is replaced while it keeps appending to its AOF. */
import { differenceOf } from '../simulator/checkers/returned-data.js';
import { BareGroup } from './bare-group.js';

export type Args = readonly (string | number)[];

export const DEAD_WRITE: Args = ['SET', 'dead', 1];

export class DivergedGroup extends BareGroup {
  /** Since {@link watch}: how often `a` has loaded its AOF, and has begun a rewind. */
  loads = 0;
  rewinds = 0;
  /** The snapshots that `a` has loaded. */
  fullSyncs = 0;

  get successor(): string {
    return this.masters.find((name) => name !== 'a') ?? '';
  }

  get stage(): string | undefined {
    return this.member('a').dataService?.replication.rewind.stage;
  }

  watch(): this {
    const observe = (): void => {
      const { persistence, replication } = this.service('a');
      const { aof } = persistence;
      const { history, rewind } = replication;
      const [load, adopt] = [aof.loadAtStart.bind(aof), history.adopt.bind(history)];
      aof.loadAtStart = (...args) => (this.loads++, load(...args));
      history.adopt = (...args) => (this.fullSyncs++, adopt(...args));
      rewind.listeners.push(() => this.rewinds++);
    };
    observe();
    this.onComposed.push(({ name }) => name === 'a' && observe());
    return this;
  }

  /** Cuts `a` off from all servers. Returns the function that ends this. */
  isolate(): () => void {
    const others = this.runningNames.concat(this.names).filter((name) => name !== 'a');
    return this.virtualWorld.network.partition(['a'], [...new Set(others)]);
  }

  /** `a` executes these commands alone, and another master acknowledges a write. Returns the function that heals the partition. */
  divergeMaster(...commands: readonly Args[]): () => void {
    const heal = this.isolate();
    for (const command of commands) this.sendWithoutWaiting(command);
    this.untilHolds(() => this.successor !== '');
    this.untilHolds(() => this.call(this.successor, 'SET', 'later', 1) === 'OK');
    return heal;
  }

  /** `a` starts as a replica with an unconfirmed write in its AOF base, after it has dropped out of sync. */
  startWithUselessLog(): void {
    const heal = this.divergeMaster(DEAD_WRITE, ['BGREWRITEAOF']);
    this.untilHolds(() => this.stateOf(this.successor)?.status().leadership?.committed?.away.length === 1);
    this.each('a', 'kill');
    heal();
    this.member('a').appendConfiguration([
      `replicaof ${this.address(this.successor)} ${this.member('a').port}`,
    ]);
    this.each('a', 'start');
    this.until(() => this.stage === 'unloaded', 1000);
  }

  /** Sends a command to `a`, without waiting for the reply. */
  sendWithoutWaiting(command: Args): void {
    this.send('a', command, () => undefined);
    this.advance(40);
  }

  /** Waits until `a` is in sync again and has the master's offset. Returns how their states differ, or null. */
  awaitReturn(): string | null {
    const offsetOf = (name: string): number => this.service(name).replication.history.offset;
    const isBack = (): boolean =>
      this.stateOf('a')?.stateName === 'following' && this.stateOf('a')!.status().isInSync;
    this.untilHolds(
      () => isBack() && this.successor !== '' && offsetOf('a') === offsetOf(this.successor),
      60_000,
      () => this.describe(),
    );
    return differenceOf(this.service('a'), this.service(this.successor));
  }
}
