/**
 * Turns a copied or moved data directory into that of a separate group: it gets a new secret, and loses the addresses of the original
 * group.
 */
import { formatAddress } from '../../client/address.js';
import { quoteArg } from '../../base/resp/ascii.js';
import type { AdmissionFacts } from '../decisions/startup-admission.js';
import type { ServerFiles } from '../directory/server-files.js';
import { isShardedLayout, type Layout, type ShardedLayout } from '../model/shard-layout.js';
import { addressOf, nameAt, type MemberName, type PortKind } from '../model/member-list.js';
import type { Group } from '../model/status-report.js';

/** The host name given to a former member that has no successor. The domain never resolves. */
const UNRESOLVABLE_HOST = 'separated.invalid';
const VOTER = /^([0-9a-f]{40})@(.*):(\d+)$/;
const VOTER_PORTS: readonly PortKind[] = ['server', 'peers'];

export type Renaming = (former: MemberName) => MemberName;

export function renamingIn({ localMember, savedName, formerNames, contacts }: AdmissionFacts): Renaming {
  const { names } = localMember.list;
  const pairs = new Map([[savedName, localMember.name]]);
  const silent = names.filter((name) => name !== localMember.name && contacts.get(name)?.kind !== 'answered');
  for (const contact of contacts.values()) {
    const { formerName, name } = contact.kind === 'answered' ? contact.report : localMember;
    if (formerName !== undefined && names.includes(name) && !pairs.has(formerName))
      pairs.set(formerName, name);
  }
  // Guesses the remaining pairs. A wrong guess only causes requests to the wrong address, because the servers identify each other by id.
  const unpaired = formerNames.filter((name) => !pairs.has(name) && !names.includes(name));
  const unused = silent.filter((name) => !formerNames.includes(name));
  for (const [index, name] of unpaired.slice(0, unused.length).entries()) pairs.set(name, unused[index]);
  return (former) =>
    names.includes(former)
      ? former
      : (pairs.get(former) ??
        (formatAddress({ ...addressOf(former, 'clients'), host: UNRESOLVABLE_HOST }) as MemberName));
}

export function renamedGroup(group: Group, rename: Renaming): Group {
  const { founder, layout } = group;
  return { ...group, founder: rename(founder), layout: layout && renamedLayout(layout, rename) };
}

function renamedLayout(layout: Layout, rename: Renaming): Layout {
  const voters = layout.voters?.map(({ name, id }) => ({ name: rename(name), id }));
  if (isShardedLayout(layout)) return { ...renamedShards(layout, rename), voters };
  return {
    ...layout,
    voters,
    shards: layout.shards.map(({ members }) => ({ members: members.map(rename) })),
  };
}

function renamedShards(layout: ShardedLayout, rename: Renaming): ShardedLayout {
  const shards = layout.shards.map((shard) => ({
    ...shard,
    members: shard.members.map(rename),
    target: shard.target.map(rename),
    leaving: shard.leaving && rename(shard.leaving),
  }));
  const memory = layout.memory?.map((each) => ({ ...each, name: rename(each.name) }));
  return {
    ...layout,
    shards,
    machines: layout.machines.map(rename),
    memory,
    drained: layout.drained?.map(rename),
  };
}

/** Removes the original group's addresses from a server's files. Idempotent, so it can be repeated after a crash. */
export function forgetOriginal(files: ServerFiles, rename: Renaming): void {
  for (const kind of ['server', 'sentinel'] as const) {
    const lines = files
      .savedConfig(kind)
      .flatMap((args) => renamedLine(args, rename)?.map(quoteArg).join(' ') ?? []);
    files.rewrite(files.configPath(kind), () => `${lines.join('\n')}\n`);
  }
  files.rewriteVotes((text) => renamedVoters(text, rename));
  files.rewrite(files.nodesPath, withoutNodeAddresses);
}

/** A configuration line with the new member names; null for a line that the component will learn again. */
function renamedLine(args: readonly string[], rename: Renaming): readonly string[] | null {
  const [first, option] = args;
  if (first === 'sentinel' && option.startsWith('known-')) return null;
  const at = first === 'replicaof' ? 1 : first === 'sentinel' && option === 'monitor' ? 3 : null;
  if (at === null) return args;
  const { host, port } = addressOf(
    rename(nameAt({ host: args[at], port: Number(args[at + 1]) }, 'server')),
    'server',
  );
  return args.toSpliced(at, 2, host, String(port));
}

function renamedVoters(text: string, rename: Renaming): string {
  const revive = (key: string, value: unknown): unknown => {
    // Drops the stored member list, because it has the old names. The record gets a new list when all members have declared theirs.
    if (key === 'local' || key === 'list') return undefined;
    const [, id, host, port] = VOTER.exec(typeof value === 'string' ? value : '') ?? [];
    if (id === undefined) return value;
    const renamed = VOTER_PORTS.map((kind) =>
      addressOf(rename(nameAt({ host, port: Number(port) }, kind)), kind),
    );
    const address = renamed.find((each) => each.host !== UNRESOLVABLE_HOST) ?? {
      host: UNRESOLVABLE_HOST,
      port,
    };
    return `${id}@${address.host}:${address.port}`;
  };
  try {
    return `${JSON.stringify(JSON.parse(text, revive), null, 2)}\n`;
  } catch (error) {
    // A corrupt file can stay as it is, because no server starts with it.
    if (error instanceof SyntaxError) return text;
    throw error;
  }
}

/**
 * Removes the addresses from nodes.conf, because the cluster bus has no password to keep the copies away from the original nodes. The nodes
 * keep their ids and slots, and their members send CLUSTER MEET again.
 */
function withoutNodeAddresses(text: string): string {
  return text.replace(
    /^([0-9a-f]{40}) [^ ,]*,?[^ ,]*(\S*) (\S+)/gm,
    (_, id: string, fields: string, flags: string) =>
      `${id} :0@0,${fields} ${/myself|noaddr/.test(flags) ? flags : `${flags},noaddr`}`,
  );
}
