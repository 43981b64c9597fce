/**
 * With `replica-refuse-empty-master` a replica does not copy the dataset of a master that has come back without data, as long
 * as the replica holds what the master had before.
 */
import type { Scene } from '../run/scene.js';
import { processName } from '../run/histories.js';

/** After a minute a master counts as one that was emptied on purpose. */
const RETURN_MS = 59_000;

interface Synchronised {
  /** The process of the replica, and the name and the process of its master. */
  readonly process: string;
  readonly masterName: string;
  readonly master: string;
  readonly keys: number;
}

export function checkEmptyMaster(scene: Scene): void {
  if (scene.plan.hasGuards !== true) return;
  /** By process: when a master started without data. Processes that have got data from another server are removed. */
  const empty = new Map<string, number>();
  const last = new Map<string, Synchronised>();
  scene.on('started', (member) => {
    const service = member.dataService;
    if (service === null || service.replication.role !== null) return;
    // A master that has found its log knows that the data were deleted, or that the last second is missing.
    if (service.persistence.hasFoundLog) return;
    if (service.server.keyspace.databases[0].size === 0) empty.set(processName(member), scene.nowMs);
  });
  scene.on('turn', (member, { server, replication }) => {
    const link = replication.role?.link;
    // A former master has writes that nobody else has. It gives them up by design.
    if (link === undefined) last.delete(member.name);
    if (link?.isUp !== true) return;
    const process = processName(member);
    empty.delete(process);
    const masterName = scene.world.nameOf(link.host);
    const masterMember = scene.world.members.find(({ name }) => name === masterName);
    if (masterMember === undefined) return;
    // A replica notices late that its master has lost power. Its link seems to be up until then.
    const history = masterMember.dataService?.replication.history;
    if (history?.identity.replid !== replication.history.identity.replid) return;
    const master = processName(masterMember);
    const before = last.get(member.name);
    const keys = server.keyspace.databases[0].size;
    last.set(member.name, { process, masterName, master, keys });
    if (before === undefined || before.process !== process || before.masterName !== masterName) return;
    const startedMs = empty.get(master);
    if (before.master === master || startedMs === undefined || scene.nowMs - startedMs > RETURN_MS) return;
    if (before.keys === 0 || !scene.isBuilt) return;
    scene.violate(
      'empty-master',
      `${member.name} gives up ${before.keys} keys for ${masterName}, which has come back empty`,
    );
  });
}
