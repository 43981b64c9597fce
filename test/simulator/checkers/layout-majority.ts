/**
 * A layout is replaced only with the stored votes of a majority of its machines. The exception is an `accept-loss` that has
 * told the operator so. A machine that has lost its state may have voted.
 */
import { acceptorsOf } from '../../../src/member/decisions/shard-layout-consensus.js';
import type { Layout } from '../../../src/member/model/shard-layout.js';
import { shortName } from '../../../src/member/model/member-list.js';
import { majorityOf } from '../../../src/failover/voting/vote-count.js';
import type { Command } from '../commands/command-line.js';
import type { Scene } from '../run/scene.js';
import { storedStates } from '../serve/member-states.js';

export function checkLayoutMajority(scene: Scene): void {
  const world = scene.machines?.world;
  if (world === undefined) return;
  const commands: Command[] = [];
  /** The newest layout so far, with the id of each machine's directory at that time. */
  let known: { readonly layout: Layout; readonly ids: ReadonlyMap<string, string> } | null = null;
  const check = (): void => {
    const states = storedStates(world);
    const newest = [...states.values()]
      .flatMap(({ group }) => group?.layout ?? [])
      .sort((a, b) => b.version - a.version)
      .at(0);
    if (newest === undefined || newest.version <= (known?.layout.version ?? 0)) return;
    const former = known;
    known = { layout: newest, ids: new Map([...states].map(([host, { id }]) => [host, id])) };
    if (former === null || commands.some(({ output }) => /out\s+of\s+the\s+layout/.test(output))) return;
    const { version } = former.layout;
    const machines = acceptorsOf(former.layout).map(shortName);
    const voters = machines.filter((host) => {
      const state = states.get(host);
      if (state === undefined || state.id !== former.ids.get(host)) return true;
      const { group, layoutVote } = state;
      const hasAccepted = layoutVote?.accepted !== undefined && layoutVote.version > version;
      return hasAccepted || (group?.layout?.version ?? 0) > version;
    });
    if (voters.length < majorityOf(machines.length))
      scene.violate(
        'layout-majority',
        `layout ${newest.version} has replaced layout ${version} with the votes of ${voters.length} of ${machines.length} machines`,
      );
  };
  scene.on('command', (command) => commands.push(command));
  scene.on('composed', check);
  scene.on('fault-begins', check);
  scene.on('settled', check);
}
