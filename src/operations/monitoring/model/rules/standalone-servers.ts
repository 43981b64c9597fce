/** The rule about servers that were named without sentinels. Nothing that this program can check would replace them. */
import { enumerated } from '../../../../base/text/format.js';
import { addressIn } from '../../../../client/printable-text.js';
import { advice } from '../advice/step.js';
import { productOf } from '../status-table-rows.js';
import { electsByItself, type Server } from '../topology.js';
import type { AssessmentContext, Explanation, Explanations } from './rule.js';

export function* withoutSentinels({ groups, topology }: AssessmentContext): Explanations {
  const servers = [...groups.map(({ master }) => master), ...topology.spares.map(({ server }) => server)];
  for (const server of servers)
    if (server.response !== null) yield { members: [server.address], ...describe(server) };
}

function describe(server: Server): Explanation {
  const { name, info, response } = server;
  const subscribers = response?.checks.rights?.subscribers ?? null;
  const hosts = [...new Set(subscribers?.map(({ host }) => host))];
  if (hosts.length > 0)
    return {
      title: `Sentinels monitor ${name}, but this command knows none of their ports`,
      reason: `They are connected from ${enumerated(hosts)}.`,
      commands: [advice('Name one of them with --sentinel.')],
    };
  if (info.get('role') !== 'master')
    return {
      title: `${name} is a replica of ${addressIn(info, 'master_host', 'master_port')}`,
      reason: 'A replica does not show whether a failover would work.',
      commands: [advice('Name its master, or one of its sentinels with --sentinel.')],
    };
  // Every sentinel subscribes to a channel at its master.
  const hasNone = info.get('pubsub_channels') === '0';
  return {
    title: `${name} is a ${productOf(info)} server without ${hasNone ? '' : 'known '}sentinels`,
    reason: electsByItself(server)
      ? 'Its durable group elects by itself. INFO replication shows whether it would survive a failure.'
      : 'Nothing that this command can check would replace it. A managed service may do that in its own way.',
    commands: [
      advice(
        'For automatic failovers use `vedette serve` (docs/moving.md), or add sentinels (docs/sentinel.md).',
      ),
    ],
  };
}
