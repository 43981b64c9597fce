/**
 * A client of the proxy that subscribes, and sends nothing more on that connection. So only the proxy can notice that its link is dead.
 * When the faults have ended, a second connection publishes until a message arrives.
 */
import type { HostAndPort } from '../../../src/client/address.js';
import { CommandLink } from '../../../src/client/command-link.js';
import type { Timer } from '../../../src/base/platform/platform.js';
import type { VirtualProcess } from '../../../src/base/platform/virtual/index.js';
import type { Scene } from '../run/scene.js';
import { logIn } from './proxy-user.js';

const CHANNEL = 'idle';
const PUBLISH_INTERVAL_MS = 500;

export class IdleSubscriber {
  hasMessage = false;
  private readonly timer: Timer;
  private publisher: CommandLink | null = null;

  constructor(
    private readonly scene: Scene,
    private readonly process: VirtualProcess,
    private readonly proxy: HostAndPort,
  ) {
    this.timer = process.timers.every(PUBLISH_INTERVAL_MS, () => this.publish());
    this.subscribe();
  }

  private subscribe(): void {
    const onClose = (): void => {
      this.scene.emit('subscriber-closed', 'the idle subscriber');
      this.process.timers.after(PUBLISH_INTERVAL_MS, () => this.subscribe());
    };
    this.connect(onClose).subscribe([CHANNEL]);
  }

  private publish(): void {
    if (!this.scene.isHealed) return;
    this.publisher ??= this.connect(() =>
      this.scene.violate('proxy-errors', 'the proxy has disconnected a publisher'),
    );
    if (this.publisher.pendingCount === 0) this.publisher.send(['PUBLISH', CHANNEL, 'message'], null);
  }

  private connect(onClose: () => void): CommandLink {
    const link = new CommandLink(
      this.process.network,
      this.proxy,
      {},
      {
        onConnect: () => undefined,
        onClose,
        onMessage: (reply) => {
          if (!Array.isArray(reply) || reply[0] !== 'message') return;
          this.hasMessage = true;
          this.timer.cancel();
        },
      },
    );
    logIn(this.scene, link);
    return link;
  }
}
