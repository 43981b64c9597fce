/** The scripted runs that the tests and the mutations share. Each throws if the application sees a violation. */
import { ForwardedMigration, type SourceOptions } from './forwarded-migration.js';

/** Resolves to the longest wait of a write until the cutover has ended. */
export async function thereAndBack(migration = new ForwardedMigration('there and back')): Promise<number> {
  const application = await migration.moveApplication();
  await migration.run(0, 'cutover');
  await migration.pass(300);
  const { maxLatencyMs } = application;
  await migration.run(0, 'rollback --yes');
  await migration.pass(300);
  await migration.run(0, 'abort --yes');
  await migration.expectAllWritesAt('source');
  return maxLatencyMs;
}

/** The sidecar misses a cutover and a rollback. Resolves to the output of both. */
export async function missedSwitches(source: SourceOptions = {}): Promise<string> {
  const migration = new ForwardedMigration('missed', source);
  await migration.moveApplication();
  migration.isolateSidecar(2000);
  let output = await migration.run(0, 'cutover');
  await migration.pass(2500);
  migration.isolateSidecar(2000);
  output += await migration.run(0, 'rollback --yes');
  await migration.pass(2500);
  await migration.expectAllWritesAt('source');
  return output;
}
