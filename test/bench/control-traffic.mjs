/**
 * The traffic between the machines of a sharded group without clients, in the simulator. The figures do not depend on this machine.
 *
 *   npm run bench -- control-traffic [--machines 12] [--shards 48] [--seconds 10]
 */
import { ServedWorld } from '../../dist/simulator/serve/served-world.js';
import { ConnectionEnd } from '../../dist/base/platform/virtual/network/connection-end.js';
import { addressOf, shardPorts } from '../../dist/member/model/member-list.js';
import { DEFAULT_DOWN_AFTER_MS } from '../../dist/member/timeouts.js';
import { printTable, readOptions } from './support/harness.mjs';

const { machines, shards, seconds } = readOptions({ machines: 12, shards: 48, seconds: 10 });
const SETTLING_MS = 10_000;
const members = Array.from({ length: machines }, (_, index) => `machine-${index + 1}`);
const numbers = Array.from({ length: shards }, (_, index) => index + 1);
const name = `${members[0]}:6379`;
const kinds = new Map([[addressOf(name, 'peers').port, 'members']]);
for (const [server, bus] of numbers.map((number) => shardPorts(name, number)))
  kinds.set(server, 'replication, probes and proxies').set(bus, 'cluster bus');

const world = new ServedWorld();

function measure(phase) {
  const totals = new Map([...kinds.values()].map((kind) => [kind, { messages: 0, bytes: 0 }]));
  const { write } = ConnectionEnd.prototype;
  ConnectionEnd.prototype.write = function (bytes) {
    const total = totals.get(kinds.get(this.remotePort) ?? kinds.get(this.localPort));
    if (total !== undefined && this.remoteAddress !== this.localAddress) {
      total.messages++;
      total.bytes += bytes.length;
    }
    write.call(this, bytes);
  };
  world.advance(1000 * seconds);
  ConnectionEnd.prototype.write = write;
  return [...totals].map(([traffic, { messages, bytes }]) => ({
    phase,
    traffic,
    'messages/s': Math.round(messages / seconds / machines),
    'kB/s': (bytes / seconds / machines / 1000).toFixed(1),
  }));
}

for (const host of members)
  world.start(host, {
    members,
    shardCount: shards,
    downAfterMs: DEFAULT_DOWN_AFTER_MS,
    watchesMachines: true,
  });
world.until(() => members.every((host) => world.isReady(host)), 120_000);
world.advance(SETTLING_MS);
const idle = measure('idle');
world.losePower(members[0]);
const failover = measure('after the loss of a machine');
if (numbers.some((number) => world.mastersOf(number).length !== 1)) throw new Error('A shard has no master');
printTable(`Sent by one of ${machines} machines with ${shards} shards, over ${seconds} s`, [
  ...idle,
  ...failover,
]);
