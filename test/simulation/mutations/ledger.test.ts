/** Deliberate faults in the ledger and in the order of changes. Drawn runs are too short for these, so other checks find them. */
import fc from 'fast-check';
import { ChangeLog } from '../../../src/instance/administration/change-log.js';
import { ChangeQueue } from '../../../src/member/access/change-queue.js';
import { ConfigFiles } from '../../../src/member/access/config-files.js';
import { Ledger } from '../../../src/member/access/ledger.js';
import { PASSWORD } from '../../simulator/serve/served-world.js';
import { ClientConnection } from '../../../src/client/connection.js';
import { configFollowsModel, ledgersConverge } from '../../support/ledgers.js';
import { formed, LIMIT_MS, THREE } from '../../support/served-calls.js';
import { testMutationsWith } from './mutation.js';
import { patch } from './patch.js';

const RUNS = { seed: 1, numRuns: 100, endOnFailure: true };
const OLD_DISK_MEETS_NEW = ['set', 'fetch', 'delete', 'forget', 'new disk', 'fetch'] as const;

/** Each server adds a pattern to one user at the same moment. */
function keepsConcurrentChanges(): boolean {
  const world = formed();
  const process = world.virtualWorld.createProcess('administrator');
  let count = 0;
  for (const host of THREE.members) {
    const connection = new ClientConnection(process, { address: { host, port: 16379 }, password: PASSWORD });
    connection.ask(
      ['ACL', 'SETUSER', 'app', `~${host}`],
      (_error, reply) => (count += Number(reply === 'OK')),
    );
  }
  world.until(() => count === 3, LIMIT_MS);
  return world.serverOf('a')?.server.acl.find('app')?.describe().match(/~/g)?.length === 3;
}

const CHECKS = {
  convergence: () =>
    !fc.check(ledgersConverge, {
      examples: [[OLD_DISK_MEETS_NEW.map((kind) => [kind, 0, kind === 'forget' ? 'y' : 'x'])]],
      ...RUNS,
    }).failed,
  config: () => !fc.check(configFollowsModel, RUNS).failed,
  order: keepsConcurrentChanges,
};
type Rule = keyof typeof CHECKS;

const breaking = (rule: Rule) => ({ plan: () => rule, rules: [rule] });

testMutationsWith<Rule>(
  (rule) => (CHECKS[rule]() ? null : { rule, report: `the check of ${rule} fails` }),
  [
    {
      name: 'the leader lets all servers make changes at once',
      apply: () => patch(ChangeQueue, 'hasTurn', () => () => true),
      ...breaking('order'),
    },
    {
      name: 'a member that has missed a forgotten deletion gets only the later changes',
      apply: () =>
        patch(
          ChangeLog,
          'after',
          (original) =>
            function (this: ChangeLog, sequence) {
              return { ...original.call(this, sequence), isPartial: true };
            },
        ),
      ...breaking('convergence'),
    },
    {
      name: 'a member takes forgotten users from an old disk',
      apply: () =>
        patch(
          ChangeLog,
          'merge',
          (original) =>
            function (this: ChangeLog, changes, sequence) {
              return original.call(
                this,
                { ...changes, horizon: Math.max(this.horizon, changes.horizon) },
                sequence,
              );
            },
        ),
      ...breaking('convergence'),
    },
    {
      name: 'a command overrides only the file of its own member',
      apply: () =>
        patch(
          ConfigFiles,
          'recordCommands',
          (original) =>
            function (this: ConfigFiles, _members, assignments) {
              original.call(this, null, assignments);
            },
        ),
      ...breaking('config'),
    },
    {
      name: 'members do not tell each other their files',
      apply: () =>
        patch(
          Ledger,
          'recordFile',
          (original) =>
            function (this: Ledger, files, added) {
              original.call(
                this,
                files,
                added.map((change) => ({ ...change, overrides: [] })),
              );
            },
        ),
      ...breaking('config'),
    },
  ],
);
