/** Writes the data that a group has before its first fault. */
import { ClientConnection } from '../../../../src/client/connection.js';
import { ReplyError } from '../../../../src/client/reply.js';
import { oneOf } from '../../plan/draw.js';
import type { PlannedSite } from '../../plan/plan.js';
import type { Scene } from '../../run/scene.js';
import type { Write } from '../../workload/write-ledger.js';
import { PASSWORD } from '../served-world.js';
import { TAGS } from '../shards/slot-owners.js';

const KEYS_PER_TAG = 4;
const ELEMENT_BYTES = 64 * 1024;
const LIMIT_MS = 20_000;

/**
 * Advances time until all writes are acknowledged.
 * @throws Error if a write is refused
 */
export function writeInitialData(scene: Scene, host: string, port: number, site: PlannedSite): Write[] {
  const { virtualWorld } = scene.world;
  const process = virtualWorld.createProcess('loader');
  const connection = new ClientConnection(process, {
    address: { host, port },
    password: PASSWORD,
  });
  let openCount = 0;
  const send = (write: Write, args: readonly string[]): void => {
    openCount++;
    connection.ask(args, (error, reply) => {
      if (error !== null || reply instanceof ReplyError)
        throw new Error(`${args[0]} failed: ${error ?? reply}`);
      write.acknowledgedMs = scene.nowMs;
      openCount--;
    });
  };
  const tags = TAGS.flatMap((tag) => Array.from({ length: KEYS_PER_TAG }, () => tag));
  const writes = tags.map((tag) => scene.writes.begin(host, scene.nowMs, tag));
  // The zeros before the value cost memory, but little time.
  for (const write of writes)
    send(write, ['SETRANGE', write.key, String(Math.floor(site.dataBytes / writes.length)), write.value]);
  if (site.collectionBytes > 0) {
    const write = scene.writes.begin(host, scene.nowMs, oneOf(process.random, TAGS));
    writes.push(write);
    for (let bytes = 0; bytes < site.collectionBytes; bytes += ELEMENT_BYTES) {
      const element = Buffer.from(
        Array.from({ length: ELEMENT_BYTES }, () => 97 + process.random.integer(22)),
      );
      send(write, ['RPUSH', write.key, element.latin1Slice()]);
    }
  }
  virtualWorld.runUntil(() => openCount === 0, LIMIT_MS);
  process.exit(0);
  return writes;
}
