/** A durable group on bare servers whose data and logs can be corrupted, and compared. */
import type { CheckReport } from '../../src/replication/consistency/protocol.js';
import { DivergedGroup, type Args } from './diverged-group.js';

export class CheckedGroup extends DivergedGroup {
  /** @param meanwhile called when the master has begun to hash */
  verify(meanwhile?: () => void): CheckReport {
    const [master] = this.masters;
    const { replication, persistence } = this.service(master);
    const reports: CheckReport[] = [];
    replication.consistency.listeners.push((report) => reports.push(report));
    this.call(master, 'REPLCONF', 'VERIFY', 'START');
    if (meanwhile !== undefined) {
      this.until(() => persistence.snapshots.isFingerprinting);
      meanwhile();
    }
    this.until(() => reports.length > 0, 120_000);
    return reports[0];
  }

  /** `c` applies these commands before its walk has hashed any key, and the others apply them after their walks. */
  verifyAround(commands: readonly Args[]): CheckReport {
    return this.verify(() => {
      this.pause('c');
      this.until(() => !this.service('a').persistence.snapshots.isFingerprinting);
      for (const command of commands) this.call('a', ...command);
      this.resume('c');
    });
  }

  /** The servers that do not agree, each with its state. */
  dissenters({ members } = this.verify()): string[] {
    return members
      .filter(({ state }) => state !== 'agrees')
      .map(({ name, state }) => `${this.nameOf(name.split(':')[0])} ${state}`);
  }

  /** Runs commands at one server alone. */
  diverge(name: string, ...commands: readonly Args[]): void {
    this.advance(50);
    this.call(name, 'CONFIG', 'SET', 'replica-read-only', 'no');
    for (const command of commands) {
      const reply = this.call(
        name,
        'EVAL',
        'redis.set_repl(redis.REPL_AOF) redis.call(unpack(ARGV))',
        0,
        ...command,
      );
      if (reply instanceof Error) throw reply;
    }
    this.call(name, 'CONFIG', 'SET', 'replica-read-only', 'yes');
  }

  /** Changes the increment that has this text. */
  editLog(name: string, part: string, change: (text: string) => string): void {
    const [path, text] = this.filesOf(name).find(
      (file) => file[0].endsWith('.incr.aof') && file[1].includes(part),
    )!;
    this.member(name).host.disk.put(path, change(text));
  }

  /** Only `a` and `b` have the acknowledged and synced key `rare`, and all servers are killed. */
  killWithRareWrite(): void {
    this.each('c', 'kill');
    this.advance(3000);
    this.call('a', 'SET', 'rare', 'balance=1000');
    this.advance(2000);
    this.each('ab', 'kill');
  }

  /** The files in which `a` saves the writes that it has rewound, by name. */
  get keptWrites(): string[][] {
    return this.filesOf('a').flatMap(([path, text]) =>
      path.includes('-writes-') ? [[path.slice('/a/'.length), text]] : [],
    );
  }
}
