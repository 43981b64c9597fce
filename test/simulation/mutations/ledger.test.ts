/** Deliberate faults in the ledger and in the order of changes. Drawn runs are too short for these, so other checks find them. */
import * as fc from 'fast-check';
import { ConfigChangeLog } from '../../../src/instance/administration/config-change-log.js';
import { ConfigChangeQueue } from '../../../src/member/access/config-change-queue.js';
import { ConfigFilePrecedence } from '../../../src/member/access/config-file-precedence.js';
import { ConfigLedger } from '../../../src/member/access/config-ledger.js';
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

async function holds<Inputs>(
  property: fc.Property<Inputs>,
  parameters: fc.Parameters<Inputs>,
): Promise<boolean> {
  try {
    await fc.assert(property, { ...parameters, endOnFailure: true });
    return true;
  } catch (error) {
    if (error instanceof Error && error.message.startsWith('Property failed')) return false;
    throw error;
  }
}

const CHECKS = {
  convergence: () =>
    holds(ledgersConverge, {
      examples: [[OLD_DISK_MEETS_NEW.map((kind) => [kind, 0, kind === 'forget' ? 'y' : 'x'])]],
      ...RUNS,
    }),
  config: () => holds(configFollowsModel, RUNS),
  order: keepsConcurrentChanges,
};
type Rule = keyof typeof CHECKS;

const breaking = (rule: Rule) => ({ plan: () => rule, rules: [rule] });

testMutationsWith<Rule>(
  async (rule) => ((await CHECKS[rule]()) ? null : { rule, report: `the check of ${rule} fails` }),
  [
    {
      name: 'the leader lets all servers make changes at once',
      apply: () => patch(ConfigChangeQueue, 'hasTurn', () => () => true),
      ...breaking('order'),
    },
    {
      name: 'a member that has missed a forgotten deletion gets only the later changes',
      apply: () =>
        patch(
          ConfigChangeLog,
          'after',
          (original) =>
            function (this: ConfigChangeLog, sequence) {
              return { ...original.call(this, sequence), isPartial: true };
            },
        ),
      ...breaking('convergence'),
    },
    {
      name: 'a member takes forgotten users from an old disk',
      apply: () =>
        patch(
          ConfigChangeLog,
          'merge',
          (original) =>
            function (this: ConfigChangeLog, changes, sequence) {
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
          ConfigFilePrecedence,
          'recordCommands',
          (original) =>
            function (this: ConfigFilePrecedence, _members, assignments) {
              original.call(this, null, assignments);
            },
        ),
      ...breaking('config'),
    },
    {
      name: 'members do not tell each other their files',
      apply: () =>
        patch(
          ConfigLedger,
          'recordFile',
          (original) =>
            function (this: ConfigLedger, files, added) {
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
