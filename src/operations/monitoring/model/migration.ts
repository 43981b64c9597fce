/** A topology that is the target of a migration. Pure. */
import type { Readings } from '../reading/reading.js';
import type { Rule } from './findings/rule.js';
import type { MigrationStatus } from './status.js';
import type { Group } from './topology.js';

export function migrationStatus({ served }: Readings, groups: readonly Group[]): MigrationStatus | undefined {
  if (served?.roster?.().followsSource === true)
    return {
      phase: 'replicating',
      source: null,
      failure: null,
      text: 'The group forms at the cutover, and serves no clients until then.',
    };
  const infos = groups.map(({ master }) => master.info);
  const [phase, source, failure] = ['phase', 'source', 'failure'].map(
    (name) => infos.map((info) => info.get(`migration_${name}`)).find(Boolean) ?? null,
  );
  if (phase === null) return undefined;
  const text =
    phase === 'importing'
      ? `This is the target of a migration from ${source}. It refuses other writers until the cutover.`
      : `The migration from ${source} ${phase === 'rolled-back' ? 'was' : 'is being'} rolled back, so writes are refused.`;
  return { phase, source, failure, text };
}

export const failedMigration: Rule = function* ({ readings, groups }) {
  const failure = migrationStatus(readings, groups)?.failure ?? null;
  if (failure === null) return;
  yield {
    code: 'failed-migration',
    severity: 'at-risk',
    title: 'The migration has stopped',
    members: [],
    reason: `${failure}. Fix that, and run \`vedette migrate follow\` again.`,
    commands: [],
  };
};
