/** Reads the configuration files that the parts of a member have left. Pure. */
import { join } from 'node:path';
import { pairsIn } from '../../instance/administration/guards.js';
import { formatAddress, parseAddress } from '../../client/address.js';
import { asWord, textFromBytes } from '../../base/resp/ascii.js';
import { isMemberName, nameAt, type MemberName } from '../model/member-list.js';
import type { Announcement, KnownReplica } from '../model/report.js';

/** A separation drops all lines that begin with `known-`, so the copy of a group leaves the original's replicas alone. */
export const EXTERNAL_REPLICA = 'known-external-replica';

export function externalReplicaLine(replica: KnownReplica): string {
  return ['sentinel', EXTERNAL_REPLICA, formatAddress(replica), ...replica.aliases.flat()]
    .map(asWord)
    .join(' ');
}

export function savedExternalReplicas(saved: readonly (readonly string[])[]): KnownReplica[] {
  return saved.flatMap(([, option, text = '', ...words]) => {
    const address = option === EXTERNAL_REPLICA ? parseAddress(text) : null;
    const aliases = pairsIn(words).flatMap(([name, alias]) =>
      isMemberName(name) ? [[name, alias] as const] : [],
    );
    return address === null ? [] : [{ aliases, ...address }];
  });
}

/** The master in the file of the port for Sentinel clients, or of a sentinel; null without a file. */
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

/** The master in the file that a server has left: null if it was the master itself, undefined if it was no member. */
export function savedMaster(saved: readonly (readonly string[])[]): MemberName | null | undefined {
  if (!saved.some(([first]) => first === 'replica-announce-ip')) return undefined;
  const [, host, port] = saved.find(([first]) => first === 'replicaof') ?? [];
  return host === undefined ? null : nameAt({ host, port: Number(port) }, 'server');
}

/** The manifest of the log in the file that a server has left, relative to the folder; null if the file does not tell. */
export function savedManifestFile(saved: readonly (readonly string[])[]): string | null {
  const [folder, name] = ['appenddirname', 'appendfilename'].map(
    (directive) => saved.find(([first]) => first === directive)?.[1],
  );
  return folder === undefined || name === undefined ? null : textFromBytes(join(folder, `${name}.manifest`));
}
