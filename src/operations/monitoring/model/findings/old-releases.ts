/** Reports the servers that a durable group refuses because of their release. */
import { OLD_RELEASE } from '../../../../base/config/version.js';
import { allServers, type Rule } from './rule.js';

export const oldReleases: Rule = function* ({ topology }) {
  const refused = allServers(topology).flatMap(
    ({ info }) => info.get('durable_old_releases')?.split(',') ?? [],
  );
  if (refused.length === 0) return;
  yield {
    code: 'broken-replication',
    severity: 'at-risk',
    title: 'A durable server runs a release that is too old',
    members: [...new Set(refused)],
    reason: `It ${OLD_RELEASE}.`,
    commands: [],
  };
};
