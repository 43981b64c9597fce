/** Describes what a member of `vedette serve` and a proxy offer over HTTP. released-interface.mjs calls it. */
import { join } from 'node:path';
import { createNodePlatform } from '../dist/base/platform/node/index.js';
import { MemberPool } from '../dist/apps/topologies/member-pool.js';
import { ReservedPorts } from '../dist/apps/topologies/ports/reserved-ports.js';
import { waitUntil } from '../dist/apps/topologies/wait.js';
import { ServedMembers } from '../test/support/served-members.mjs';
import { ROOT } from './released-folder.mjs';

const HOST = '127.0.0.1';
const LIMIT_MS = 120_000;
const [PROXY_DISTANCE, HTTP_DISTANCE, PEERS_DISTANCE, SENTINEL_DISTANCE] = [1000, 2000, 3000, 20_000];

/** No server lists its paths. `vedette watch` and `vedette up` have the routes of a member. */
const PATHS = [
  ...['/', '/events', '/status.json', '/history.json', '/load.json', '/metrics', '/live', '/ready'],
  ...['/health/master', '/health/replica', '/health/failover'],
];

/** Every system has this address. */
class LoneMember extends ServedMembers {
  hostOf() {
    return HOST;
  }
}

export async function describeSites() {
  const platform = createNodePlatform();
  const [ports, pool] = [new ReservedPorts(platform), new MemberPool(platform, LIMIT_MS)];
  const port = await ports.takeRow(1, SENTINEL_DISTANCE, [PROXY_DISTANCE, HTTP_DISTANCE, PEERS_DISTANCE]);
  const group = new LoneMember(port);
  try {
    group.start(1, [1]);
    await group.untilReady(1);
    const [proxyPort, metricsPort] = [await pool.freePort(), await pool.freePort()];
    const flags = ['--sentinel', `${HOST}:${port + SENTINEL_DISTANCE}`, '--port', proxyPort];
    await pool.start('vedette', [], {
      address: { host: HOST, port: proxyPort },
      command: [join(ROOT, 'bin', 'vedette'), 'proxy', ...flags, '--metrics-port', metricsPort].map(String),
      environment: group.environment,
    });
    await waitUntil(platform, LIMIT_MS, async () =>
      (await get(metricsPort, '/ready')).ok ? null : 'the proxy is not ready',
    );
    return { member: await describeSite(port + HTTP_DISTANCE), proxy: await describeSite(metricsPort) };
  } finally {
    await pool.close();
    await group.close();
    ports.release();
  }
}

async function describeSite(port) {
  const routes = {};
  for (const path of PATHS) {
    const { status, headers, body } = await get(port, path);
    await body.cancel();
    if (status !== 404) routes[path] = headers.get('content-type').split(';')[0];
  }
  const text = await (await get(port, '/metrics')).text();
  return { routes, metrics: [...new Set(text.match(/(?<=^# TYPE ).*/gm))].sort() };
}

function get(port, path) {
  return fetch(`http://${HOST}:${port}${path}`, { headers: { authorization: 'Bearer secret' } });
}
