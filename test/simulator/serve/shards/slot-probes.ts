/** Clients of the sidecar proxy that use one slot each, so that no other shard delays them. They check `majority-serves`. */
import { keySlot } from '../../../../src/base/resp/key-slot.js';
import { PROXY } from '../../plan/server-names.js';
import type { Scene } from '../../run/scene.js';
import { ServedClient } from '../served-client.js';
import type { ShardedGroup } from './sharded-group.js';
import { TAGS } from './slot-owners.js';

const INTERVAL_MS = 400;

interface Probe {
  readonly client: ServedClient;
  servedMs: number;
  acknowledgedCount: number;
  /** Since when the probe's shard has been required to serve, without doing so. */
  owedSinceMs: number;
}

export class SlotProbes {
  private probes: readonly Probe[];

  constructor(
    private readonly scene: Scene,
    private readonly group: ShardedGroup,
  ) {
    this.probes = TAGS.map((tag) => {
      const client = new ServedClient(group.world, `${tag}probe`, () => [PROXY]);
      client.thinkMs = INTERVAL_MS;
      return { client, servedMs: 0, acknowledgedCount: 0, owedSinceMs: scene.nowMs };
    });
    group.onPoll.push(() => this.probes.forEach((probe) => this.judge(probe)));
  }

  /**
   * Returns a function that describes a slot which has accepted no write from now on, or returns null.
   * @param slots `owed` omits the slots that need not be served
   */
  watchForWrites(slots: 'all' | 'owed'): () => string | null {
    // A reply that is already on its way proves nothing.
    const sinceMs = this.scene.nowMs + INTERVAL_MS;
    return () => {
      const late = this.probes.find(
        (each) => (slots === 'all' ? each.servedMs : each.owedSinceMs) <= sinceMs,
      );
      return late === undefined ? null : describeOutage(late);
    };
  }

  stop(): void {
    for (const { client } of this.probes) {
      const mustServe = this.group.mustServe(client.key);
      this.scene.emit('counted', mustServe ? 'slots that had to serve' : 'slots that might wait');
      client.stop();
    }
    this.probes = [];
  }

  private judge(probe: Probe): void {
    const { scene, group } = this;
    const { client } = probe;
    if (client.acknowledged.size > probe.acknowledgedCount) probe.servedMs = scene.nowMs;
    if (probe.servedMs === scene.nowMs || !group.mustServe(client.key)) probe.owedSinceMs = scene.nowMs;
    probe.acknowledgedCount = client.acknowledged.size;
    const outageMs = scene.nowMs - Math.max(probe.owedSinceMs, group.changedMs);
    if (outageMs <= group.outageLimitMs || scene.violations.length > 0) return;
    scene.violate(
      'majority-serves',
      `for ${group.outageLimitMs / 1000} s ${describeOutage(probe)}${group.describe()}`,
    );
  }
}

function describeOutage({ client }: Probe): string {
  return `slot ${keySlot(client.key)} takes no write through the sidecar (last error: ${client.errors.at(-1) ?? 'none'})`;
}
