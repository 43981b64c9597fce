/** An operator who cuts over, rolls back and starts again under an application. Any step may be killed or interrupted, or meet a fault. */
import { SeededRandom } from '../../../../src/base/platform/virtual/seeded-random.js';
import { ForwardedMigration } from './forwarded-migration.js';

const MAX_ATTEMPTS = 12;
const ROLLBACK = 'rollback --yes --replace-source';

/** @throws Error with the broken rule and the log */
export async function runForwardedMigration(seed: number): Promise<ForwardedMigration> {
  const random = new SeededRandom(`forwarding-${seed}`);
  const migration = new ForwardedMigration(String(seed), { hasSessions: random.chance(0.25) });
  let isSourceIntact = true;
  const onceAtSource = (fault: () => void) => (): void => {
    if (isSourceIntact) fault();
    isSourceIntact = false;
  };
  const faults = [
    () => migration.isolateSidecar(300 + random.integer(2500)),
    () => migration.crashTargetMaster(),
    onceAtSource(() => migration.switchSourceMaster()),
    onceAtSource(() => migration.crashSourceMaster()),
  ];
  const fault = (): void => faults[random.integer(faults.length)]();

  /** Resolves to false if the first attempt has failed or was killed. */
  const attempt = async (line: string): Promise<boolean> => {
    if (random.chance(0.3)) fault();
    const running = migration.start(line);
    await migration.pass(random.integer(120), () => !running.isAlive);
    if (random.chance(0.4)) fault();
    if (random.chance(0.35)) running.kill();
    else if (random.chance(0.3)) running.interrupt();
    return (await migration.finish(running)).status === 0;
  };
  const insist = async (line: string, between = (): Promise<void> => migration.pass(500)): Promise<void> => {
    for (let count = 0; (await migration.finish(migration.start(line))).status !== 0; count++) {
      if (count === MAX_ATTEMPTS)
        throw new Error([`way-out: ${line} keeps failing`, ...migration.log].join('\n'));
      await between();
    }
  };
  const follow = async (): Promise<void> => {
    await migration.pass(500);
    await migration.finish(migration.start('follow --replace-copy'));
  };

  await migration.moveApplication();
  let side: 'source' | 'target' = 'source';
  for (let switches = 1 + random.integer(4); switches > 0; switches--) {
    if (side === 'source') {
      const isDone = await attempt('cutover');
      await migration.pass(random.integer(500));
      side = isDone || random.chance(0.6) ? 'target' : 'source';
      if (!isDone) await (side === 'target' ? insist('cutover', follow) : insist(ROLLBACK));
    } else {
      if (!(await attempt(ROLLBACK))) await insist(ROLLBACK);
      side = 'source';
    }
    await migration.pass(200 + random.integer(600));
    if (side === 'target' || switches === 1) continue;
    await insist('abort --yes --discard-copy');
    await follow();
  }
  await migration.pass(3000);
  await migration.expectAllWritesAt(side);
  return migration;
}
