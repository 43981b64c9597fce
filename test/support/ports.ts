/**
 * Ports for servers that a test starts itself. They stay reserved until all tests of the file have ended, so no other
 * test file, topology or outgoing connection takes them.
 */
import { afterAll } from 'vitest';
import { ReservedPorts } from '../../src/apps/topologies/ports/reserved-ports.js';
import { createNodePlatform } from '../../src/base/platform/node/index.js';

const reserved = new ReservedPorts(createNodePlatform());

afterAll(() => reserved.release());

/** @param companionDistance the ports at this distance above are free, too */
export function freePorts(count: number, companionDistance = 0): Promise<number[]> {
  return reserved.reserve(count, companionDistance);
}

export async function freePort(): Promise<number> {
  return (await reserved.reserve(1))[0]!;
}

/** The first of several consecutive free ports, for `--port` of `vedette up`. */
export function freeFirstPort(count: number, companionDistance: number): Promise<number> {
  return reserved.reserveRange(count, companionDistance);
}

/** The first of consecutive ports for members of `vedette serve`. A member has further ports where other tests get theirs. */
export function freeMemberPort(count = 1, shardCount = 1): Promise<number> {
  // The server of each further shard has the companion ports of the next block.
  const blocks = Array.from({ length: shardCount - 1 }, (_, index) => 20 * (index + 1));
  return reserved.reserveRange(count, 20_000, [1000, 2000, 3000, ...blocks]);
}
