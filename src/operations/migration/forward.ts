/**
 * The step `forward`: makes the target's proxies send their clients to the source. A trial comes first, in which the proxies only connect,
 * so that no client reaches a wrong server, or waits for one that its proxy cannot use.
 */
import { bytesFromText } from '../../base/resp/ascii.js';
import type { ForwardingSource, ProxyReport } from '../../base/resp/migration-route.js';
import { listed } from '../../base/text/format.js';
import { formatAddress } from '../../client/address.js';
import { ReplyError } from '../../client/reply.js';
import { isForwarding, MIGRATION_COMMAND } from '../../instance/migration/migration-record.js';
import { forwardingBlockers, forwardingWarnings, loginBlockers } from './checking/forwarding-blockers.js';
import { readFenceGaps } from './checking/denied-command-probes.js';
import { retrying, type Confirm, type MigrationContext, type TargetContext } from './context.js';
import { refuse, unavailable } from './errors.js';
import { SourceIdentity } from './source-identity.js';
import type { Inventory } from './source/server-inventory.js';
import { loginMismatches } from './source/users-and-settings.js';
import { copyAccess, planAccess } from './target/acl-and-config-copy.js';
import { ANSWER_LIMIT_MS, awaitProxies, type ProxyCensus } from './target/proxy-reports.js';
import { targetError, TargetMigrationState } from './target/target-migration-state.js';

/** A proxy's first connection to the source, including the discovery by sentinels, takes less than this. */
const CONNECT_LIMIT_MS = 3000;
const MAX_LISTED = 5;
const OR_STOP = 'To do without the forwarding, run `vedette migrate forward --stop`.';
const NO_FORWARDING = { forwardsTo: '', trial: '', probing: '' };

export interface ForwardResult {
  readonly proxies: number;
  /** False after the cutover, when the proxies forward only after a rollback. */
  readonly isActive: boolean;
}

/** @throws MigrationError */
export async function forward(context: MigrationContext): Promise<ForwardResult> {
  const warnings = await retrying(context, () => expectForwardable(context));
  for (const text of warnings) context.onEvent({ event: 'warning', text });
  return await retrying(context, async () => {
    const state = await TargetMigrationState.read(context.target);
    const { phase } = state.first;
    const isActive = phase !== 'complete';
    if (isForwarding(state.first))
      return { proxies: await expectProxiesReachSource(context, state), isActive };
    await state.update(0, { forwardsTo: JSON.stringify(describe(context)), trial: '1' });
    const { count, pending } = await awaitConnections(context, state, CONNECT_LIMIT_MS);
    if (count === 0 || pending.length > 0) {
      await state.update(0, NO_FORWARDING);
      if (count === 0) unavailable('No proxy is connected to the target. Its members may need an upgrade.');
      refuse(`${describeFailures(pending)} Forwarding is off.`);
    }
    await state.update(0, { trial: '' });
    await awaitProxies(context, state, CONNECT_LIMIT_MS, () => null);
    return { proxies: count, isActive };
  });
}

/**
 * Refuses a rollback that would send the proxies, or the logins of their clients, to a source that does not accept them.
 * @param returned the users that the rollback gives to the source
 */
export async function expectForwardableRollback(
  context: MigrationContext,
  inventory: Inventory,
  returned: readonly string[],
): Promise<void> {
  const state = await TargetMigrationState.read(context.target);
  if (!isForwarding(state.first)) return;
  const [ofTarget, ofSource] = await Promise.all([
    context.target.servers.pipeline(state.shards.masters[0].address, [['ACL', 'LIST']]),
    context.source.servers.pipeline(inventory.servers[0].address, [['ACL', 'LIST']]),
  ]);
  // A user that only the target has gets the rollback's own warning.
  const logins = loginMismatches(ofTarget[0], ofSource[0]).filter(
    ({ user, overlap }) =>
      overlap === 'none' && !returned.includes(user) && inventory.servers[0].users?.has(user) === true,
  );
  const blockers = loginBlockers({ ...context, inventory, logins });
  if (blockers.length > 0) refuse(`The proxies cannot forward. ${blockers.join(' ')} ${OR_STOP}`);
  await expectProxiesReachSource(context, state);
}

/** Tests the proxies of a forwarding that is on, and stays on. Resolves to the number of those that have reached the source. */
async function expectProxiesReachSource(
  context: MigrationContext,
  state: TargetMigrationState,
): Promise<number> {
  const recorded = state.first.forwardsTo ?? '';
  // A connection that a killed step has left open would prove no login.
  if (state.first.probing !== undefined) {
    await state.update(0, { probing: '' });
    await awaitProxies(context, state, ANSWER_LIMIT_MS, () => null);
  }
  const probe = async (forwardsTo: string): Promise<ProxyCensus> => {
    await state.update(0, { forwardsTo, probing: '1' }, { forwardsTo: recorded });
    // A proxy that does not answer is no evidence, and must not prevent a rollback.
    const census = await awaitConnections(context, state, ANSWER_LIMIT_MS);
    await state.update(
      0,
      { forwardsTo: isOutOfReach(census) ? recorded : forwardsTo, probing: '' },
      { forwardsTo },
    );
    return census;
  };
  let census = await probe(recorded);
  // The source may have other addresses by now, or need a login. A route that works stays, because a new one disconnects writers.
  const present = JSON.stringify(describe(context));
  if (isOutOfReach(census) && present !== recorded) census = await probe(present);
  if (census.failed.length > 0) refuse(`${describeFailures(census.failed)} ${OR_STOP}`);
  return census.count - census.pending.length;
}

function isOutOfReach({ count, pending, failed }: ProxyCensus): boolean {
  return failed.length > 0 && pending.length === count;
}

function describeFailures(proxies: readonly string[]): string {
  return `These proxies cannot use the source: ${listed(proxies, MAX_LISTED)}. They log in at its servers and sentinels with their password for the group.`;
}

/** @throws MigrationError */
export async function stopForwarding(context: TargetContext, confirm: Confirm): Promise<void> {
  const { first } = await retrying(context, () => TargetMigrationState.read(context.target));
  if (first.forwardsTo === undefined) return;
  if (isForwarding(first) && first.phase !== 'complete')
    await confirm(`Applications that use the address of ${context.target.name} will get errors.`);
  await retrying(context, async () =>
    (await TargetMigrationState.read(context.target)).update(0, NO_FORWARDING),
  );
}

/** Resolves to warnings. */
async function expectForwardable(context: MigrationContext): Promise<string[]> {
  const { source, target } = context;
  const state = await TargetMigrationState.read(target);
  const { phase, scanned } = state.first;
  if (phase === undefined) refuse('The target has no migration. Start one with `vedette migrate follow`.');
  if (scanned !== undefined)
    refuse('A copy by SCAN receives no later writes, so its source must have no clients.');
  await expectUpgradedReplicas(context, state);
  const inventory = await source.inventory();
  await new SourceIdentity(source, state).expect(await source.shards(), inventory);
  if (phase === 'importing') await copyAccess(context, state);
  const { logins } = await planAccess(context, state);
  const readable = await readFenceGaps(source, inventory);
  const blockers = forwardingBlockers({
    source,
    target,
    inventory,
    targetShards: state.shards,
    logins,
    readable,
  });
  if (blockers.length > 0) refuse(`The proxies cannot forward. ${blockers.join(' ')}`);
  return forwardingWarnings(logins);
}

/** After a failover to a server of an earlier release, the proxies would get no route. */
async function expectUpgradedReplicas(
  { target }: TargetContext,
  { shards }: TargetMigrationState,
): Promise<void> {
  for (const address of shards.masters[0].replicas) {
    const [reply] = await target.servers.pipeline(address, [[MIGRATION_COMMAND, 'PROXIES']]);
    if (reply instanceof ReplyError) throw targetError(formatAddress(address), reply.message);
  }
}

function describe({ source: { access, hints } }: MigrationContext): ForwardingSource {
  const { seeds, mode, name, serverCredentials, sentinelCredentials } = access;
  return {
    seeds: seeds.map(({ host, port }) => ({ host, port })),
    name: mode === 'sentinel' ? bytesFromText(name ?? '') : null,
    hasTls: hints.hasTls === true,
    needsLogin: [serverCredentials, sentinelCredentials].some(({ password }) => Boolean(password)),
  };
}

async function awaitConnections(
  context: MigrationContext,
  state: TargetMigrationState,
  answerLimitMs: number,
): Promise<ProxyCensus> {
  const masterRunId = async (): Promise<string> =>
    (await context.source.shards()).masters[0].info.get('run_id') ?? '';
  const runId = await masterRunId();
  const problemIn = ({ sourceRunId, problem }: ProxyReport): string | null => {
    if (sourceRunId === null) return problem;
    return sourceRunId === runId ? null : 'it reaches another server, or may not send INFO';
  };
  const census = await awaitProxies(context, state, CONNECT_LIMIT_MS, problemIn, answerLimitMs);
  if (census.pending.length > 0 && runId !== (await masterRunId())) unavailable('the source has failed over');
  return census;
}
