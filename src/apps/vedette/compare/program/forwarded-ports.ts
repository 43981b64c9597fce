/**
 * Gives the user's program another port for a listener that has no relay, so that its connections can have a tap. On a system with a
 * single loopback address no member has a relay. The program must then never learn a member's own port, so the ports are replaced in
 * its variables and in the replies that announce addresses.
 */
import type { HostAndPort } from '../../../../client/address.js';
import type { Platform } from '../../../../base/platform/platform.js';
import type { FaultNetwork } from '../../../topologies/fault-network.js';
import type { Member } from '../../../topologies/member.js';
import { ReservedPorts } from '../../../topologies/ports/reserved-ports.js';

/** A port after its host or the name of its field. Reserved ports have five digits, so a reply keeps its lengths. */
const PORT = /(?<=^|127\.0\.0\.1[: ]|port[:=]|(?:127\.0\.0\.1|port)\r\n(?:\$5\r\n|:))\d{4,5}\b/g;

export class ForwardedPorts {
  private readonly reserved: ReservedPorts;
  private readonly ports = new Map<string, string>();

  constructor(
    platform: Platform,
    private readonly network: FaultNetwork,
  ) {
    this.reserved = new ReservedPorts(platform);
  }

  /** Resolves with the port for the program. @param member while it is down, the port refuses connections as its own does */
  async forward(target: HostAndPort, member?: Member): Promise<number> {
    const [port] = await this.reserved.reserve(1);
    this.ports.set(String(target.port), String(port));
    await this.network.forward(port, target);
    member?.on('exit', () => this.network.refuse(port));
    member?.startTasks.push(() => this.network.forward(port, target));
    return port;
  }

  translate(text: string): string {
    return text.replace(PORT, (port) => this.ports.get(port) ?? port);
  }

  release(): void {
    this.reserved.release();
  }
}
