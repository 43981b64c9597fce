/** Gives each new server the counters of an old one (plan/families/old-age.ts). */
import type { Server } from '../../../src/engine/server/server.js';
import type { History } from '../../../src/replication/stream/history.js';
import { toOffset } from '../../../src/replication/ids-and-offsets.js';
import type { Scene } from './scene.js';

export function ageServers(scene: Scene): void {
  const { firstOffset, firstClientId, firstSnapshotNumber, firstStatistic } = scene.plan.knobs ?? {};
  scene.on('composed', ({ dataService }) => {
    if (dataService === null) return;
    const { server, replication } = dataService;
    if (firstClientId !== undefined) server.clients.lastId = firstClientId;
    if (firstSnapshotNumber !== undefined) server.keyspace.snapshotNumber = firstSnapshotNumber;
    if (firstStatistic !== undefined) ageStatistics(server, firstStatistic);
    if (firstOffset !== undefined) ageStream(scene, replication.history, firstOffset);
  });
}

function ageStatistics({ statistics, commands }: Server, count: number): void {
  for (const name of Object.keys(statistics).filter((each) => each.startsWith('total')))
    Object.assign(statistics, { [name]: count });
  for (const command of commands.all()) {
    if (!command.isWrite && !command.isReadOnly) continue;
    command.calls = count;
    // Commands take no virtual time.
    command.recordLatency(0, count);
  }
}

/** The offset 0 means that a server has no data. So only the first history of a group gets a large one, when it begins. */
function ageStream(scene: Scene, history: History, offset: number): void {
  const beginBacklog = history.beginBacklog.bind(history);
  history.beginBacklog = () => {
    const { stream } = history;
    if (!scene.isBuilt && stream.backlog === null && stream.offset < offset)
      stream.restartAt(toOffset(offset));
    beginBacklog();
  };
}
