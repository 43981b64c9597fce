/**
 * A server without a log restores a dataset that existed at the moment when a snapshot began, complete and without
 * later changes. The snapshot is never older than the last save that the server reported.
 *
 * The moment may be that of another server, because a replica keeps the file of its master's snapshot. Keys
 * that expire are left out, because a master does not load expired ones.
 *
 * After `CONFIG SET appendonly` a server loads the newer of its files. So it may load its AOF instead of a snapshot from before the AOF was
 * switched off.
 */
import type { DataService } from '../../../src/instance/launch/data-server.js';
import type { SimulatedMember } from '../world/simulated-member.js';
import type { Scene } from '../run/scene.js';
import { digestOfLasting } from './dataset-digest.js';

/** The snapshot files of one server. */
interface SaveRecord {
  /** The time of the last reported save, as LASTSAVE has it. */
  lastSaveAtMs: number;
  /** The content of the file when the latest snapshot began. */
  former: string | null;
  /** The content of the file after the last reported save. */
  saved: string | null;
  /** A full resynchronization has since removed the file, as it does at a replica with an AOF and no save points. */
  isSuperseded?: boolean;
  /** Contents that reported saves have replaced. The server must not load them again. */
  readonly replaced: Set<string>;
  /** Whether the AOF was on at the last turn, and when the latest snapshot began. */
  isLogOn?: boolean;
  wasLogOnAtSnapshot?: boolean;
  /** The content of the latest file that has no write which the AOF lacks. */
  olderThanLog?: string | null;
}

export function checkRecoveryFromSnapshot(scene: Scene): void {
  /** Digests of the datasets at the moments when snapshots began. */
  const snapshotDigests = new Set<string>();
  const records = new Map<string, SaveRecord>();
  const loaded = new Map<string, string>();
  const isLogSwitched = scene.plan.faults.some((fault) =>
    fault.kind === 'setting'
      ? fault.name === 'appendonly'
      : 'args' in fault && fault.args.includes('appendonly'),
  );

  scene.on('composed', (member) => {
    const service = member.dataService;
    if (service === null) return;
    const isLogged = service.server.config.values.appendonly;
    if (isLogged && !isLogSwitched) return;
    const { saving, datasetLoss } = service.persistence;
    const status = service.server.persistenceStatus;
    const known = records.get(member.name);
    const record: SaveRecord = known ?? { lastSaveAtMs: 0, former: null, saved: null, replaced: new Set() };
    records.set(member.name, record);
    record.lastSaveAtMs = status.lastSaveAtMs;
    saving.idleListeners.push(() => recordSave(member, service));
    // A blocking save notifies no listener, so the method is wrapped.
    const save = saving.save.bind(saving);
    saving.save = (position) => {
      const error = save(position);
      recordSave(member, service);
      return error;
    };
    // The end of a full resynchronization notifies no listener, so the method is wrapped.
    const endLoss = datasetLoss.end.bind(datasetLoss);
    datasetLoss.end = () => {
      const { values } = service.server.config;
      if (service.replication.asReplica !== null && values.appendonly && values.save.length === 0)
        record.isSuperseded = member.fileText(saving.path) === null;
      endLoss();
    };
    const file = member.fileText(saving.path);
    loaded.delete(member.name);
    if (isLogged) return;
    if (file !== null) loaded.set(member.name, file);
    if (record.saved === null || (file === null ? record.isSuperseded === true : !record.replaced.has(file)))
      return;
    scene.violate('recovery', `${member.name} restores a snapshot older than the last reported save`);
  });

  scene.on('ending', (member, how) => {
    if (how === 'replacement') records.delete(member.name);
    if (member.dataService !== null) followLog(member, member.dataService, false);
  });

  scene.on('turn', (member, service) => followLog(member, service, service.server.config.values.appendonly));

  scene.on('snapshot', (member, service) => {
    const record = records.get(member.name);
    if (record === undefined) return;
    snapshotDigests.add(digestOfLasting(service.server.keyspace.databases));
    record.wasLogOnAtSnapshot = service.server.config.values.appendonly;
    record.former = member.fileText(service.persistence.saving.path);
  });

  // A replica may synchronize with an unrelated master at its master's address. That server's keys never change.
  scene.on('unrelated-group', ({ master: { dataService } }) => {
    if (dataService !== null) snapshotDigests.add(digestOfLasting(dataService.server.keyspace.databases));
  });

  scene.on('started', (member) => {
    const service = member.dataService;
    const file = loaded.get(member.name);
    if (service === null || !loaded.delete(member.name)) return;
    if (service.persistence.aof.loaded.kind === 'loaded' && file === records.get(member.name)?.olderThanLog)
      return;
    if (snapshotDigests.has(digestOfLasting(service.server.keyspace.databases))) return;
    scene.violate('recovery', `${member.name} restored a dataset that no server had when a snapshot began`);
  });

  function followLog(member: SimulatedMember, { persistence }: DataService, isOn: boolean): void {
    const record = records.get(member.name);
    if (record === undefined) return;
    if (record.isLogOn === true && !isOn) record.olderThanLog = member.fileText(persistence.saving.path);
    record.isLogOn = isOn;
  }

  function recordSave(member: SimulatedMember, { server, persistence }: DataService): void {
    const record = records.get(member.name);
    const { lastSaveAtMs } = server.persistenceStatus;
    if (record === undefined || lastSaveAtMs === record.lastSaveAtMs) return;
    record.lastSaveAtMs = lastSaveAtMs;
    const { path } = persistence.saving;
    const file = member.fileText(path);
    if (file === null || member.durableText(path) !== file) {
      scene.violate('recovery', `${member.name} reports a save that is not durable`);
      return;
    }
    for (const old of [record.former, record.saved]) if (old !== null) record.replaced.add(old);
    record.replaced.delete(file);
    record.saved = file;
    if (record.wasLogOnAtSnapshot === true) record.olderThanLog = file;
    record.isSuperseded = false;
  }
}
