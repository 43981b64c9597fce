/**
 * SENTINEL CKFAILOVER: finds out whether this sentinel could save its vote, and whether each replica would accept a role change from it.
 *
 * The role change is queued in a transaction on a new connection, which is then closed. A server checks the login, the permissions and the
 * name of a command when it queues it. ACL DRYRUN would need a permission that the users of sentinels do not have.
 */
import { CommandLink } from '../../client/command-link.js';
import { ReplyError, type Reply } from '../../client/reply.js';
import { fileTrial } from '../../engine/commands/failover-checks.js';
import { PASSED, type CheckResult, type DryRun } from '../../failover/failover-checks.js';
import { toLowerAscii } from '../../base/resp/ascii.js';
import { joinHostPort } from '../instances/address.js';
import { serverAuth } from '../instances/link-factory.js';
import type { MonitoredMaster } from '../instances/master.js';
import type { Replica } from '../instances/replica.js';
import type { Sentinel } from '../sentinel.js';

/** The port is not a number, so SLAVEOF has no effect at a server that has refused MULTI. */
const HARMLESS_ROLE = ['rehearsal', 'rehearsal'];

export function dryRunsFor(sentinel: Sentinel, master: MonitoredMaster): DryRun[] {
  const replicas = [...master.replicas.values()].map((replica): DryRun => ({
    subject: 'replica',
    name: joinHostPort(replica.host, replica.address.port),
    begin: (done) => dryRunRoleChange(sentinel, replica, done),
  }));
  const { filePath } = sentinel.config;
  if (filePath === null) return replicas;
  const file = fileTrial(sentinel.platform, filePath);
  const begin: DryRun['begin'] = (done) =>
    sentinel.store.check((reason) =>
      reason === null ? file.begin(done) : done({ code: 'unwritable', reason }),
    );
  return [{ ...file, begin }, ...replicas];
}

function dryRunRoleChange(
  sentinel: Sentinel,
  replica: Replica,
  done: (result: CheckResult) => void,
): (() => void) | void {
  const { settings } = replica.master;
  const { ip, port } = replica.address;
  // A replica that rejects the sentinel's PING is suspected too, but is still tried, because the dry run shows why it does.
  if (ip === '' || (replica.suspected && replica.pingError === ''))
    return done({ code: 'no-answer', reason: 'it is down' });
  const sourceAddress = sentinel.config.values['bind-source-addr'];
  const host = sentinel.resolver.hostToConnect(replica.address);
  const link = new CommandLink(sentinel.network, { host, port }, sourceAddress ? { sourceAddress } : {}, {
    onConnect: () => undefined,
    onClose: (error) => done({ code: 'no-answer', reason: error?.message ?? 'it closes the connection' }),
  });
  const named = (name: string): string => settings.renamedCommands.get(toLowerAscii(name)) ?? name;
  const auth = serverAuth(settings);
  if (auth !== null) link.send([named('AUTH'), ...auth], null);
  let isQueueing = false;
  link.send([named('MULTI')], (reply) => (isQueueing = reply === 'OK'));
  // INFO is checked too, because a sentinel chooses the replica by it, and sees the promotion in it.
  let refusal: CheckResult | null = null;
  link.send([named('INFO'), 'replication'], (reply) => (refusal = refusalIn(reply, 'INFO', true)));
  link.send([named('SLAVEOF'), ...HARMLESS_ROLE], (reply) => {
    link.close();
    refusal ??= refusalIn(reply, 'SLAVEOF', isQueueing);
    const { promotionRefused: reason } = replica.facts(sentinel.nowMs(), settings.failoverTimeoutMs);
    done(refusal ?? (reason === null ? PASSED : { code: 'refused', reason }));
  });
  return () => link.close();
}

function refusalIn(reply: Reply, command: string, isErrorUnexpected: boolean): CheckResult | null {
  if (!(reply instanceof ReplyError)) return null;
  const { code, message: reason } = reply;
  if (code === 'NOAUTH') return { code: 'login-refused', reason: 'it refuses the password of the sentinel' };
  if (code === 'NOPERM') return { code: 'denied', reason: `the user of the sentinel may not run ${command}` };
  // The protocol has no code of its own for an unknown command.
  if (reason.startsWith('ERR unknown command'))
    return { code: 'unknown-command', reason: `it has no command ${command}` };
  // Outside a transaction SLAVEOF has run, and has rejected its invalid arguments as expected.
  return code === 'ERR' && !isErrorUnexpected ? null : { code: 'refused', reason };
}
