/** A topology that is the target of a migration. Pure. */
import type { Rule } from './findings/rule.js';
import type { MigrationStatus } from './status.js';
import type { Group } from './topology.js';

export function migrationStatus(groups: readonly Group[]): MigrationStatus | undefined {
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

export const failedMigration: Rule = function* ({ groups }) {
  const failure = migrationStatus(groups)?.failure ?? null;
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
