/** Findings about `--clients-without-password`. */
import { listed } from '../../format.js';
import type { Rule } from './rule.js';

export const openClients: Rule = function* ({ readings }) {
  const members = readings.served?.files?.() ?? [];
  const closed = members.filter(({ isOpenToClients }) => isOpenToClients !== true).map(({ name }) => name);
  if (closed.length === members.length) return;
  yield closed.length === 0
    ? {
        code: 'no-client-password',
        severity: 'advice',
        title: 'Clients need no password',
        members: [],
        reason:
          'The members have --clients-without-password, so anybody who reaches their ports can read and change all data.',
        commands: [],
      }
    : {
        code: 'passwords-differ',
        severity: 'at-risk',
        title: 'Only some members accept clients without a password',
        members: [],
        reason: `--clients-without-password is missing at ${listed(closed, 6)}, so a failover can lock clients out or let them in. Give it to all members or to none.`,
        commands: [],
      };
};
