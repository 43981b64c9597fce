/**
 * The server of a member that has become the witness.
 *
 * Its vote and its writes count until a master has replaced it in the record. If the others cannot serve without it before that,
 * it runs again, as a replica that never leads, until the witness has a vote.
 */
import { hasAddress } from '../../failover/durable/addresses.js';
import { allMembers, type GroupRecord } from '../../failover/durable/group-record.js';
import type { Outlook } from '../decisions/outlook.js';
import { leaderOf } from '../decisions/server-start.js';
import { ConditionTimer } from '../model/condition-timer.js';
import { addressOf, dataMembers } from '../model/member-list.js';
import { serverLines } from '../parts/configuration.js';
import { ServerProcess } from '../parts/server-process.js';
import { LEADERLESS_MS } from './departure.js';
import type { KeeperContext } from './keeper.js';
import { keepLogins } from './logins.js';
import type { Witness } from './witness.js';

export class FormerCopy {
  private readonly server: ServerProcess;
  private readonly conditions: ConditionTimer<'needed'>;

  constructor(
    private readonly context: KeeperContext,
    private readonly witness: Witness,
  ) {
    this.server = new ServerProcess(context);
    this.conditions = new ConditionTimer(context.machine.platform.clock);
  }

  get isLoading(): boolean {
    return this.server.isRunning && this.server.view === null;
  }

  look(outlook: Outlook): void {
    const { server, context, witness } = this;
    const isNeeded = outlook.isLeaderless && this.mayHaveVote(witness.record);
    if (this.conditions.isDue('needed', isNeeded, LEADERLESS_MS)) this.start(outlook);
    if (!server.isRunning) return;
    keepLogins(server, 'server', context);
    if (witness.isJoining || leaderOf(outlook)?.server?.counts !== true) return;
    context.log.notice('Stopping the server, because the witness has its vote now.');
    server.stop(() => undefined);
  }

  stop(callback: () => void): void {
    this.server.stop(callback);
  }

  private mayHaveVote(record: GroupRecord | null): boolean {
    return record === null || hasAddress(allMembers(record), addressOf(this.context.settings.self, 'server'));
  }

  private start(outlook: Outlook): void {
    const { server, context } = this;
    const { acknowledgements } = outlook.group.size;
    if (acknowledgements === 0 || !context.folder.hasGroupRecord || server.rest === null) return;
    context.log.notice('Starting the server of this witness, because the group still needs its vote.');
    const master = leaderOf(outlook)?.name ?? dataMembers(outlook.list)[0];
    const lines = serverLines(
      context.configurationFacts(),
      { kind: 'member', master, acknowledgements },
      false,
    );
    server.start([...lines, 'replica-priority 0']);
  }
}
