/**
 * With `replica-refuse-empty-master` a replica does not copy the dataset of a master that has come back without data, as long
 * as the replica holds what the master had before. Further starts of the master do not change that.
 */
import type { Scene } from '../run/scene.js';
import { processName } from '../run/histories.js';

/** After a minute a master counts as one that was emptied on purpose. */
const RETURN_MS = 59_000;

interface Synchronised {
  /** The process of the replica, and the name and the dataset of its master. */
  readonly process: string;
  readonly masterName: string;
  readonly master: EmptyStart | undefined;
  readonly replid: string;
  readonly offset: number;
  readonly keys: number;
}

/** Identifies a dataset that began without data. */
interface EmptyStart {
  readonly atMs: number;
}

export function checkEmptyMaster(scene: Scene): void {
  if (scene.plan.hasGuards !== true) return;
  /** By master: the start without data that its dataset goes back to. Servers that have copied a dataset are removed. */
  const empty = new Map<string, EmptyStart>();
  const last = new Map<string, Synchronised>();
  scene.on('started', (member) => {
    const service = member.dataService;
    if (service === null) return;
    // A master that has found its log knows that the data were deleted, or that the last second is missing.
    const isNew = !service.persistence.hasFoundLog && service.server.keyspace.databases[0].size === 0;
    if (service.replication.role !== null) empty.delete(member.name);
    else if (isNew) empty.set(member.name, { atMs: scene.nowMs });
  });
  scene.on('turn', (member, { server, replication }) => {
    const link = replication.role?.link;
    // A former master has writes that no other server has. It gives them up by design.
    if (link === undefined) last.delete(member.name);
    // A replica whose load has failed has no keys left that it could keep.
    if (server.persistenceStatus.isDatasetLost) last.delete(member.name);
    const { offset, identity } = replication.history;
    const keys = server.keyspace.databases[0].size;
    const known = last.get(member.name);
    // The last commands of a master, which may delete keys, can arrive after its end.
    if (known?.replid === identity.replid && offset > known.offset)
      last.set(member.name, { ...known, offset, keys });
    if (link?.isUp !== true) return;
    const process = processName(member);
    empty.delete(member.name);
    const masterName = scene.world.nameOf(link.host);
    const masterMember = scene.world.members.find(({ name }) => name === masterName);
    if (masterMember === undefined) return;
    // A replica notices late that its master has lost power. Its link seems to be up until then.
    const history = masterMember.dataService?.replication.history;
    if (history?.identity.replid !== identity.replid) return;
    const master = empty.get(masterName);
    const before = last.get(member.name);
    last.set(member.name, { process, masterName, master, replid: identity.replid, offset, keys });
    if (before === undefined || before.process !== process || before.masterName !== masterName) return;
    if (before.master === master || master === undefined || scene.nowMs - master.atMs > RETURN_MS) return;
    if (before.keys === 0 || !scene.isBuilt) return;
    scene.violate(
      'empty-master',
      `${member.name} gives up ${before.keys} keys for ${masterName}, which has come back empty`,
    );
  });
}
