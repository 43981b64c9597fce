import { createNodePlatform } from '../../src/base/platform/node/index.js';
import type { Platform } from '../../src/base/platform/platform.js';

/**
 * A platform whose children stay in the session of the tests. `vedette up` and `vedette compare` give each member a session of
 * its own, and Linux divides the processor among sessions first. Nine members would leave a tenth of it to all other test files,
 * whose sentinels would then replace healthy masters. up-end.test.ts tests the sessions themselves.
 */
export function platformInOneSession(): Platform {
  const platform = createNodePlatform();
  const { processes } = platform;
  const spawn = processes.spawn.bind(processes);
  processes.spawn = (path, args, options, onExit) =>
    spawn(path, args, { ...options, detached: false }, onExit);
  return platform;
}
