/** The SENTINEL subcommands for which a member has to query servers: FAILOVER, CKFAILOVER and INFO-CACHE. */
import { reasonOf } from '../../client/errors.js';
import { ReplyError, type Reply } from '../../client/reply.js';
import { wrongArgumentCount } from '../../engine/commands/error-texts.js';
import { fileTrial } from '../../engine/commands/failover-checks.js';
import { PASSED, type DryRun } from '../../failover/failover-checks.js';
import { toLowerAscii } from '../../base/resp/ascii.js';
import { replyWhenReady } from '../../sentinel/commands/subcommand.js';
import { ACCEPTED_LOSS, describeRefusals } from '../../sentinel/events.js';
import { refusalsOf } from '../../sentinel/failover/group-facts.js';
import type { Client } from '../../engine/server/clients/client.js';
import { addressOf, type MemberName } from '../model/member-list.js';
import { MASTER_NAME } from '../../base/resp/well-known-names.js';
import { COMMAND_TIMEOUT_MS } from '../timeouts.js';
import { connectAs, type SentinelPortContext } from './context.js';
import { rankingOf } from './reply-fields.js';
import type { ExternalReplicas } from './external-replicas.js';
import type { SentinelModel } from './sentinel-model.js';

/** The errors of a master that is switching over, or has just done so. */
const SWITCHOVER_IN_PROGRESS = /^ERR FAILOVER (already in progress|is not valid when server is a replica)/;

type ReplyCallback = (problem: string | null, reply: Reply) => void;

export class ServerBackedSubcommands {
  constructor(
    private readonly context: SentinelPortContext,
    private readonly group: SentinelModel,
    private readonly external: ExternalReplicas,
  ) {}

  /** SENTINEL FAILOVER. A working master switches over; otherwise the best replica starts an election. */
  failOver(client: Client, args: readonly string[]): void {
    const { group, context } = this;
    const { reply } = client;
    const [mode = 'coordinated'] = args.map((word) => toLowerAscii(word));
    const acceptsLoss = mode === 'accept-loss';
    if (args.length > 1 || (mode !== 'coordinated' && !acceptsLoss))
      return reply.error(wrongArgumentCount('sentinel|failover'));
    if (acceptsLoss && group.groupView.group.size.acknowledgements === 0)
      return reply.error('ERR ACCEPT-LOSS is for groups with min-replicas-to-acknowledge above 0');
    const refuse = (reason: string): void =>
      reply.error(`NOGOODSLAVE No suitable replica to promote (${reason})`);
    const ranking = rankingOf(group, acceptsLoss);
    if (ranking.ranked.length === 0) return refuse(describeRefusals(refusalsOf(ranking)));
    const [receiver, command] = this.failoverCommandFor(ranking.ranked[0].member, acceptsLoss);
    context.log.notice(`A client requested a failover to ${ranking.ranked[0].member}.`);
    replyWhenReady<string | null>(
      client,
      (ready) => this.sendCommand(receiver, command, ready),
      (problem) => {
        if (problem === null) reply.simple(acceptsLoss ? `OK ${ACCEPTED_LOSS}` : 'OK');
        else if (SWITCHOVER_IN_PROGRESS.test(problem)) reply.error('INPROG Failover already in progress');
        else refuse(`${receiver}: ${problem}`);
      },
    );
  }

  get trials(): DryRun[] {
    const { group, context } = this;
    const replicas = group.replicas.map((replica): DryRun => ({
      subject: 'replica',
      name: group.referenceOf(replica).name,
      begin: (done) => {
        if (replica.downSinceMs !== null) return done({ code: 'no-answer', reason: 'it is down' });
        this.sendCommand(replica.name, ['ROLE'], (reason) =>
          done(reason === null ? PASSED : { code: 'no-answer', reason }),
        );
      },
    }));
    return [fileTrial(context.machine.platform, context.memberDirectory.configPath('sentinel')), ...replicas];
  }

  /** SENTINEL INFO-CACHE. The member caches no INFO of the members' servers, so it fetches each one now. */
  writeInfos(client: Client, masterNames: readonly string[]): void {
    const { reply } = client;
    const names = masterNames.filter((name) => name === MASTER_NAME);
    const servers = [this.group.master, ...this.group.replicas];
    const texts = new Map<MemberName, Reply>();
    const collect = (ready: () => void): void => {
      for (const { name, silentSinceMs } of servers) {
        const collectReply: ReplyCallback = (_problem, text) => {
          if (texts.set(name, text).size === servers.length) ready();
        };
        if (silentSinceMs === null) this.sendCommand(name, ['INFO'], collectReply);
        else collectReply(null, null);
      }
    };
    replyWhenReady<void>(client, collect, () => {
      const entries = [
        ...servers.map(({ name }) => ({ ageMs: 0, text: texts.get(name) })),
        ...this.external.all.map(({ heardAtMs, infoText }) => ({
          ageMs: this.group.ageOf(heardAtMs),
          text: infoText,
        })),
      ];
      reply.arrayHeader(2 * names.length);
      for (const masterName of names) {
        reply.bulk(masterName);
        reply.arrayHeader(entries.length);
        for (const { ageMs, text } of entries) {
          reply.arrayHeader(2);
          reply.integer(ageMs);
          if (typeof text === 'string') reply.bulk(text);
          else reply.nullBulk();
        }
      }
    });
  }

  private failoverCommandFor(
    successor: MemberName,
    acceptsLoss: boolean,
  ): [receiver: MemberName, order: string[]] {
    const { master, settings } = this.group;
    if (acceptsLoss) return [successor, ['FAILOVER', 'ACCEPT-LOSS']];
    const hasSteppedDown = master.view?.master === null && !master.view.isLeading;
    if (master.silentSinceMs !== null || hasSteppedDown) return [successor, ['REPLICAOF', 'NO', 'ONE']];
    const { host, port } = addressOf(successor, 'server');
    return [
      master.name,
      ['FAILOVER', 'TO', host, String(port), 'TIMEOUT', String(settings.failoverTimeoutMs)],
    ];
  }

  private sendCommand(name: MemberName, command: readonly string[], callback: ReplyCallback): void {
    const connection = connectAs(this.context, 'member', addressOf(name, 'server'));
    const finish = (error: Error | null, reply: Reply): void => {
      connection.close();
      callback(error !== null ? reasonOf(error) : reply instanceof ReplyError ? reply.message : null, reply);
    };
    connection.ask(command, finish, COMMAND_TIMEOUT_MS);
  }
}
