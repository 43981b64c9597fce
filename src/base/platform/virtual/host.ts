/** A machine of the virtual world, with an address, a disk and running processes. */
import { FileSystem, type CrashOptions } from './disk/file-system.js';
import type { VirtualProcess } from './virtual-process.js';
import type { VirtualWorld } from './world.js';

const FIRST_EPHEMERAL_PORT = 32_768;
const LAST_EPHEMERAL_PORT = 60_999;

export class VirtualHost {
  /** The CPU quota that the host's processes read. It throttles nothing by itself. */
  cpuQuotaCores = Infinity;
  readonly disk: FileSystem;
  /** The processes that are alive. */
  readonly processes = new Set<VirtualProcess>();
  private powered = true;
  private nextPort = FIRST_EPHEMERAL_PORT;

  constructor(
    private readonly world: VirtualWorld,
    readonly name: string,
    readonly address: string,
    /** The disk of a former machine. Default: an empty one. */
    disk?: FileSystem,
  ) {
    this.disk = disk ?? new FileSystem(world.randomFor(`disk of ${name}`), world.options, name);
    this.disk.writers.onSecondWriter = (text) => world.onSecondWriter(text);
  }

  get hasPower(): boolean {
    return this.powered;
  }

  /**
   * A power failure. All processes end without closing their connections, and the disk loses its unsynced data.
   * Messages to the host are held until the power is back.
   */
  powerLoss(options: CrashOptions = {}): void {
    this.powered = false;
    for (const running of [...this.processes]) running.vanish();
    this.disk.crash(options);
  }

  /** Switches a machine without processes off in an orderly way, so its disk loses nothing. */
  switchOff(): void {
    this.powered = false;
    this.disk.recordBoot();
  }

  powerOn(): void {
    if (this.powered) return;
    this.powered = true;
    this.world.network.releaseHeld();
  }

  /** A local port for an outgoing connection, or for a listener on port 0. */
  ephemeralPort(): number {
    const port = this.nextPort;
    this.nextPort = port === LAST_EPHEMERAL_PORT ? FIRST_EPHEMERAL_PORT : port + 1;
    return port;
  }
}
