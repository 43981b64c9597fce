/** Parses the configuration files that a member's server and Sentinel port have saved. Pure. */
import { join } from 'node:path';
import { pairsIn } from '../../instance/administration/command-guards.js';
import { formatAddress, parseAddress } from '../../client/address.js';
import { quoteArg, textFromBytes } from '../../base/resp/ascii.js';
import { isMemberName, nameAt, type MemberName } from '../model/member-list.js';
import type { Announcement, KnownReplica } from '../model/status-report.js';

/** The name begins with `known-`, because a separation drops all such lines. So a copied group leaves the original's replicas alone. */
export const EXTERNAL_REPLICA = 'known-external-replica';

export function externalReplicaLine(replica: KnownReplica): string {
  return ['sentinel', EXTERNAL_REPLICA, formatAddress(replica), ...replica.aliases.flat()]
    .map(quoteArg)
    .join(' ');
}

export function savedExternalReplicas(saved: readonly (readonly string[])[]): KnownReplica[] {
  return saved.flatMap(([, option, text = '', ...args]) => {
    const address = option === EXTERNAL_REPLICA ? parseAddress(text) : null;
    const aliases = pairsIn(args).flatMap(([name, alias]) =>
      isMemberName(name) ? [[name, alias] as const] : [],
    );
    return address === null ? [] : [{ aliases, ...address }];
  });
}

/** The announced master in the saved file of the Sentinel port, or of a sentinel; null without a file. */
export function savedAnnouncement(saved: readonly (readonly string[])[]): Announcement | null {
  const valuesOf = (name: string): readonly string[] | undefined =>
    saved.find(([first, option]) => first === 'sentinel' && option === name)?.slice(3);
  const [host, port] = valuesOf('monitor') ?? [];
  if (host === undefined) return null;
  return {
    master: nameAt({ host, port: Number(port) }, 'server'),
    epoch: Number(valuesOf('config-epoch')?.[0] ?? 0),
    term: valuesOf('term')?.map(Number)[0],
  };
}

/** Null if the server was the master itself, and undefined if it did not belong to a member. */
export function savedMaster(saved: readonly (readonly string[])[]): MemberName | null | undefined {
  if (!saved.some(([first]) => first === 'replica-announce-ip')) return undefined;
  const [, host, port] = saved.find(([first]) => first === 'replicaof') ?? [];
  return host === undefined ? null : nameAt({ host, port: Number(port) }, 'server');
}

/** The path of the AOF manifest, relative to the data directory. */
export function savedManifestFile(saved: readonly (readonly string[])[]): string | null {
  const [aofDirectory, name] = ['appenddirname', 'appendfilename'].map(
    (directive) => saved.find(([first]) => first === directive)?.[1],
  );
  return aofDirectory === undefined || name === undefined
    ? null
    : textFromBytes(join(aofDirectory, `${name}.manifest`));
}
