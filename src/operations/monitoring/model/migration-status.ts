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
  const forwards = infos.some((info) => info.get('migration_forwarding') === '1');
  const clients = forwards ? 'Its proxies forward clients to the source' : 'It refuses clients';
  const text =
    phase === 'importing'
      ? `This is the target of a migration from ${source}. ${clients} until the cutover.`
      : `The migration from ${source} ${phase === 'rolled-back' ? `was rolled back. ${clients}.` : 'is being rolled back.'}`;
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
