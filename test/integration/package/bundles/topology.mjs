/** Uses both entries. Prints `works`. */
import assert from 'node:assert';
import {
  createNodePlatform,
  DiscoveryError,
  MasterDiscovery,
  startCluster,
  startSentinelTopology,
} from 'vedette';
import * as client from 'vedette/client';

const PATIENCE_MS = 60_000;

async function main() {
  assert.strictEqual(client.DiscoveryError, DiscoveryError);
  const topology = await startSentinelTopology({
    tls: true,
    replicas: 1,
    sentinels: 1,
    downAfterMs: PATIENCE_MS,
  });
  const discovery = new MasterDiscovery(createNodePlatform(), {
    name: topology.masterName,
    sentinels: topology.sentinels,
    tls: topology.tls,
    sentinelTimeoutMs: PATIENCE_MS,
    masterTimeoutMs: PATIENCE_MS,
  });
  const connection = await discovery.connect();
  assert.strictEqual(await connection.call('EVAL', 'return cjson.encode({1})', '0'), '[1]');
  await assert.rejects(topology.servers[0].call('NONE'), client.ReplyError);
  discovery.stop();
  await topology.stop();

  const cluster = await startCluster({ masters: 1, replicas: 0 });
  assert.strictEqual(await cluster.nodes[0].call('SET', 'key', 'value'), 'OK');
  await cluster.stop();
  // The test has removed the package, to which webpack remembers the path.
  await assert.rejects(startCluster({ processes: true }), { code: 'NOT_SUPPORTED' });
  console.log('works');
  setTimeout(() => {
    throw new Error(`still running because of ${process.getActiveResourcesInfo()}`);
  }, PATIENCE_MS).unref();
}

main();
