/** The step `check`: describes both sides, and finds what will not work. Changes nothing. */
import { formatAddress } from '../../client/address.js';
import { printable } from '../../client/printable-text.js';
import { readFacts } from './checking/preflight-facts.js';
import { dataBytesOf, findingsOf, keyCountOf, type Finding } from './checking/preflight-rules.js';
import { retrying, type MigrationContext } from './context.js';
import { FullResyncGuard } from './copying/full-resync-guard.js';
import { reasonForFullSync } from './copying/partial-resync-decision.js';
import { asMigrationError } from './errors.js';
import type { Shards, MigrationSide } from './migration-side.js';
import { TargetMigrationState } from './target/target-migration-state.js';

export interface SideDescription {
  readonly topology: MigrationSide['access']['mode'];
  readonly version: string;
  readonly masters: readonly string[];
  readonly replicas: readonly string[];
  readonly keys: number;
}

export interface CheckReport {
  readonly source: SideDescription & { readonly memoryBytes: number | null };
  readonly target: SideDescription;
  readonly findings: readonly Finding[];
}

export interface CheckOptions {
  /** How many keys to examine for their types and names. */
  readonly sampleSize: number;
  /** The next step does a full resynchronization even if the streams could continue. */
  readonly needsFullSync?: boolean;
  readonly replacesCopy?: boolean;
  readonly allowsWiderDefault?: boolean;
}

export async function check(context: MigrationContext, options: CheckOptions): Promise<CheckReport> {
  const facts = await retrying(context, () => readFacts(context, options.sampleSize));
  const { shards, keyCount } = facts.target.state;
  const findings = findingsOf(facts).filter(
    ({ code }) => code !== 'default-user' || options.allowsWiderDefault !== true,
  );
  const text = await retrying(context, () => targetBlocker(context, options));
  if (text !== null) findings.unshift({ severity: 'blocker', code: 'target', text });
  return {
    source: { ...describe(context.source, facts.shards, keyCountOf(facts)), memoryBytes: dataBytesOf(facts) },
    target: describe(context.target, shards, keyCount),
    findings,
  };
}

/** Why `follow` or `copy` would refuse to change the target; null if they would proceed. */
async function targetBlocker(context: MigrationContext, options: CheckOptions): Promise<string | null> {
  const [state, shards] = await Promise.all([
    TargetMigrationState.read(context.target),
    context.source.shards(),
  ]);
  const guard = new FullResyncGuard(context, options.replacesCopy === true);
  try {
    await guard.admit(state, shards);
    const needsCopy = options.needsFullSync === true || reasonForFullSync(state, shards) !== null;
    if (!needsCopy || shards.openSlot !== null) return null;
    await guard.expectReplaceable(state, shards);
    await guard.keepsFormer(state);
    return null;
  } catch (thrown) {
    const error = asMigrationError(thrown);
    if (error.code !== 'REFUSED') throw error;
    return error.message;
  }
}

function describe({ access }: MigrationSide, { masters }: Shards, keys: number): SideDescription {
  const versionOf = (product: string): string | undefined =>
    masters[0].info.get(`${product.toLowerCase()}_version`);
  const product = ['Vedette', 'Valkey'].find(versionOf) ?? 'Redis';
  return {
    topology: access.mode,
    version: printable(`${product} ${versionOf(product) ?? '(version unknown)'}`),
    masters: masters.map(({ address }) => formatAddress(address)),
    replicas: masters.flatMap(({ replicas }) => replicas.map(formatAddress)),
    keys,
  };
}
