/** Reports the servers that a durable group refuses because of their release. */
import { UPGRADE_STEP } from '../../../../failover/protocol-version.js';
import { allServers, type Rule } from './rule.js';

export const oldReleases: Rule = function* ({ topology }) {
  const refused = allServers(topology).flatMap(
    ({ info }) => info.get('durable_old_releases')?.split(',') ?? [],
  );
  if (refused.length === 0) return;
  yield {
    code: 'broken-replication',
    severity: 'at-risk',
    title: 'A durable server runs an incompatible release',
    members: [...new Set(refused)],
    reason: `It is more than one release apart from a server that refuses it. ${UPGRADE_STEP}.`,
    commands: [],
  };
};
