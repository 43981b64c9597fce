/**
 * Rule `wait-promise`: when WAIT reports a number of replicas to a client, at least that many processes of other servers have had the
 * write, in their stream or in a snapshot that they loaded. (A write that a master executes without replicas is in no stream.)
 *
 * The rule counts processes instead of servers. As in Redis, a replica that lost power counts until the master notices that its connection
 * is dead, and the restarted process counts as well.
 */
import type { DataService } from '../../../src/instance/launch/data-server.js';
import { processName } from '../run/histories.js';
import type { Scene } from '../run/scene.js';

export function checkWaitGuarantee(scene: Scene): void {
  const flushes = scene.plan.faults.some((fault) => fault.kind === 'command' && fault.args[0] === 'FLUSHALL');
  /** These servers are no members of the world, but may become replicas of the group (unrelated-group.ts). */
  const unrelated = new Map<string, DataService | null>();
  scene.on('unrelated-group', ({ master, replica }) => {
    for (const member of [master, replica]) unrelated.set(processName(member), member.dataService);
  });
  scene.on('waited', (write, replicas) => {
    // A snapshot from after FLUSHALL covers the write, and does not have its key.
    const master = scene.dataServers.find(({ member }) => member.name === write.server)?.service;
    if (flushes && master?.server.keyspace.databases[0].exists(write.key) === false) return;
    const holders = scene.histories.processesThatHad(write);
    for (const { member, service } of scene.dataServers) {
      if (service.server.keyspace.databases[0].exists(write.key)) holders.add(processName(member));
    }
    for (const [name, service] of unrelated)
      if (service?.server.keyspace.databases[0].exists(write.key) === true) holders.add(name);
    const others = [...holders].filter((name) => !name.startsWith(`${write.server} `));
    if (others.length >= replicas) return;
    const text = `WAIT reported ${replicas} replicas for ${write.key}; ${others.length} have had it`;
    scene.violate('wait-promise', text);
  });
}
