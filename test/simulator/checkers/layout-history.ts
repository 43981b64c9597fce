/**
 * - `one-layout`: the members of a group never store two different layouts under one version.
 * - `drained-first`: a layout of `--cluster` drops no shard whose master has slots.
 *
 * Both rules end when more disks are lost than the group tolerates.
 */
import { isDeepStrictEqual } from 'node:util';
import { hostsIn, isShardedLayout, type Layout } from '../../../src/member/model/shard-layout.js';
import { shortName } from '../../../src/member/model/member-list.js';
import type { Scene } from '../run/scene.js';
import type { ServedWorld } from '../serve/served-world.js';

export function checkLayoutHistory(scene: Scene): void {
  const { machines } = scene;
  if (machines === null) return;
  const history = new LayoutHistory(machines.world);
  machines.onPoll.push(() => {
    const violation = machines.isBeyondGuarantees ? null : history.findViolation();
    if (violation !== null) scene.violate(violation.rule, violation.report);
  });
}

export class LayoutHistory {
  private readonly seen = new WeakSet<Layout>();
  /** By dataset and version. Copied directories that were separated have another dataset. */
  private readonly layouts = new Map<string, Layout>();

  constructor(private readonly world: ServedWorld) {}

  /** Reads the layouts that the members have now. */
  findViolation(): { readonly rule: string; readonly report: string } | null {
    for (const [host, { member }] of this.world.machines) {
      const memberDirectory = member?.['components'].memberDirectory;
      const stored = memberDirectory?.state.group?.layout ?? null;
      if (memberDirectory === undefined || stored === null || this.seen.has(stored)) continue;
      this.seen.add(stored);
      const layout = JSON.parse(JSON.stringify(stored)) as Layout;
      const keyOf = (version: number): string => `${memberDirectory.identity.label.id} ${version}`;
      const known = this.layouts.get(keyOf(layout.version));
      if (known !== undefined) {
        if (isDeepStrictEqual(known, layout)) continue;
        const report = `${host} has ${JSON.stringify(layout)}, and another member had ${JSON.stringify(known)}`;
        return { rule: 'one-layout', report };
      }
      this.layouts.set(keyOf(layout.version), layout);
      const owner = this.droppedOwner(this.layouts.get(keyOf(layout.version - 1)), layout);
      if (owner !== undefined)
        return {
          rule: 'drained-first',
          report: `layout ${layout.version} lacks the shard of ${owner}, which has slots`,
        };
    }
    return null;
  }

  private droppedOwner(former: Layout | undefined, layout: Layout): string | undefined {
    if (former === undefined || isShardedLayout(layout) || layout.shards.length >= former.shards.length)
      return undefined;
    const { world } = this;
    const hosts = hostsIn(layout);
    return former.shards
      .flatMap(({ members }) => (members.some((name) => hosts.includes(name)) ? [] : members.map(shortName)))
      .find(
        (host) => world.masters.includes(host) && world.serverOf(host)!.cluster!.view.myself.slots.size > 0,
      );
  }
}
