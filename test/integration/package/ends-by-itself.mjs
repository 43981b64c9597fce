/** Stops topologies that have faults, and prints what is left. */
import { startCluster, startSentinelTopology, startServer } from 'vedette';

const title = process.title;
const sentinels = await startSentinelTopology();
const server = await startServer();
const cluster = await startCluster();
await sentinels.servers[0].kill();
sentinels.servers[1].pause();
sentinels.partition([sentinels.sentinels[0]]);
sentinels.slow('sentinel-2', 50);
sentinels.dropReplies('sentinel-3');
cluster.partition([cluster.nodes[0], 'clients']);
await Promise.all([server.stop(), cluster.stop(), sentinels.stop()]);
console.log(
  JSON.stringify({
    title: process.title === title,
    signals: process.eventNames().filter((name) => String(name).startsWith('SIG')),
    // Without the resources that this output needs.
    resources: process
      .getActiveResourcesInfo()
      .filter((name) => !/^(PipeWrap|TTYWrap|FSReq|TickObject)/.test(name)),
  }),
);
