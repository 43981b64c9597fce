/**
 * Reserves ports for topologies that run at the same time, in this process and in others.
 *
 * Ports are reserved in blocks. The process that listens on the first port of a block owns the other ports of it.
 * So no other process takes a port between the search and its use, and the port of a member that is down stays
 * free. All ports, with those of cluster buses and sentinels above them, are outside of the range that the system uses
 * for outgoing connections, unless that range leaves no block. Otherwise a client that connects to a member which is down could
 * by chance be connected to itself.
 */
import { pushAll } from '../../../base/platform/arrays.js';
import type { Listener, Platform } from '../../../base/platform/platform.js';
import { ephemeralPorts } from './ephemeral-ports.js';
import { isPortFree, tryListen, type PortPlatform } from './port-availability.js';

const HOST = '127.0.0.1';
const FIRST_PORT = 10_240;
const END_PORT = 20_000;
/** The upper bound for companion ports (cluster bus, sentinel): Linux's default ephemeral range begins here. */
const END_COMPANION_PORT = 32_768;
const BLOCK_SIZE = 20;
const BLOCK_COUNT = Math.floor((END_PORT - FIRST_PORT) / BLOCK_SIZE);
/** Limit for the case that all blocks are in use or blocked by a firewall. */
const ATTEMPTS = 4 * BLOCK_COUNT;

export class ReservedPorts {
  private readonly locks: Listener[] = [];
  /** Unused ports of the locked blocks. */
  private readonly left: number[] = [];

  constructor(private readonly platform: PortPlatform & Pick<Platform, 'random' | 'disk'>) {}

  /**
   * Finds `count` free ports and reserves them until {@link release}.
   * @param companionDistance the port at this distance above each must be free, too; 0 for none
   */
  async reserve(count: number, companionDistance = 0): Promise<number[]> {
    const reserved: number[] = [];
    while (reserved.length < count) {
      const port = this.left.shift();
      if (port === undefined) pushAll(this.left, await this.lockBlock(companionDistance));
      else if (await this.isUsable(port, companionDistance)) reserved.push(port);
    }
    return reserved;
  }

  /**
   * Like {@link reserve}, for `count` consecutive ports, at most 19. Returns the first one.
   * @param nearDistances the ranges at these distances are reserved too. They lie in other blocks, so each distance is a multiple of the
   * block size.
   */
  async reserveRange(
    count: number,
    companionDistance = 0,
    nearDistances: readonly number[] = [],
  ): Promise<number> {
    for (;;) {
      const row = (await this.lockBlock(companionDistance)).slice(0, count);
      const locks = await Promise.all(nearDistances.map((distance) => this.listen(row[0]! - 1 + distance)));
      for (const lock of locks) if (lock !== null) this.locks.push(lock);
      if (locks.includes(null)) continue;
      const usable = await Promise.all(row.map((port) => this.isUsable(port, companionDistance)));
      if (usable.every(Boolean)) return row[0]!;
    }
  }

  release(): void {
    for (const lock of this.locks.splice(0)) lock.close();
    this.left.length = 0;
  }

  /** Checks a port, because programs that do not use these blocks may listen on it. */
  private async isUsable(port: number, companionDistance: number): Promise<boolean> {
    const { platform } = this;
    if (port + companionDistance >= END_COMPANION_PORT) return false;
    if (!(await isPortFree(platform, HOST, port))) return false;
    return companionDistance === 0 || isPortFree(platform, HOST, port + companionDistance);
  }

  /** Returns the ports of the locked block. */
  private async lockBlock(companionDistance: number): Promise<number[]> {
    const blocks = this.blocksFor(companionDistance);
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      const first = blocks[this.platform.random.integer(blocks.length)]!;
      const lock = await this.listen(first);
      if (lock === null) continue;
      this.locks.push(lock);
      return Array.from({ length: BLOCK_SIZE - 1 }, (_, index) => first + 1 + index);
    }
    throw new Error(`No free ports between ${blocks[0]} and ${blocks.at(-1)! + BLOCK_SIZE}`);
  }

  /** The first ports of the blocks to choose from. */
  private blocksFor(companionDistance: number): number[] {
    const endPort = Math.min(END_PORT, END_COMPANION_PORT - companionDistance);
    const count = Math.floor((endPort - FIRST_PORT) / BLOCK_SIZE);
    const all = Array.from({ length: count }, (_, index) => FIRST_PORT + index * BLOCK_SIZE);
    const range = ephemeralPorts(this.platform.disk);
    const overlaps = (first: number): boolean => first <= range.last && first + BLOCK_SIZE > range.first;
    const outside = all.filter((first) => !overlaps(first) && !overlaps(first + companionDistance));
    return outside.length > 0 ? outside : all;
  }

  private async listen(port: number): Promise<Listener | null> {
    return (await tryListen(this.platform.network, { host: HOST, port })).listener;
  }
}
