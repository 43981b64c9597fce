/** The step `check`: describes both sides, and finds what will not work. Changes nothing. */
import { formatAddress } from '../../client/address.js';
import { printable } from '../monitoring/reading/member-text.js';
import { readFacts } from './checking/facts.js';
import { dataBytesOf, findingsOf, keyCountOf, type Finding } from './checking/rules.js';
import { retrying, type MigrationContext } from './context.js';
import { reasonToKeepCopy } from './copying/last-copy.js';
import type { Shards, Side } from './side.js';

export interface SideDescription {
  readonly topology: Side['access']['mode'];
  readonly version: string;
  readonly masters: readonly string[];
  readonly replicas: readonly string[];
  readonly keys: number;
}

export interface CheckReport {
  readonly source: SideDescription & { readonly memoryBytes: number };
  readonly target: SideDescription;
  readonly findings: readonly Finding[];
}

/** @param sampleSize how many keys to examine for their types and names @throws MigrationError */
export async function check(context: MigrationContext, sampleSize: number): Promise<CheckReport> {
  const facts = await retrying(context, () => readFacts(context, sampleSize));
  const { shards, keyCount } = facts.target.state;
  const findings = findingsOf(facts);
  const text = await retrying(context, () => reasonToKeepCopy(context.source, facts.target.state));
  if (text !== null) findings.unshift({ severity: 'blocker', code: 'target', text });
  return {
    source: { ...describe(context.source, facts.shards, keyCountOf(facts)), memoryBytes: dataBytesOf(facts) },
    target: describe(context.target, shards, keyCount),
    findings,
  };
}

function describe({ access }: Side, { masters }: Shards, keys: number): SideDescription {
  const versionOf = (product: string): string | undefined =>
    masters[0].info.get(`${product.toLowerCase()}_version`);
  const product = ['Vedette', 'Valkey'].find(versionOf) ?? 'Redis';
  return {
    topology: access.mode,
    version: printable(`${product} ${versionOf(product) ?? ''}`),
    masters: masters.map(({ address }) => formatAddress(address)),
    replicas: masters.flatMap(({ replicas }) => replicas.map(formatAddress)),
    keys,
  };
}
