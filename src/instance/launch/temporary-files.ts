/** Removes the temporary files that a killed server has left beside its snapshot, its AOF and its state files. */
import { systemErrorText } from '../../base/platform/system-errors.js';
import { removeLeftovers, replacementPrefix } from '../../base/platform/temporary-paths.js';
import { textFromBytes } from '../../base/resp/ascii.js';
import type { Server } from '../../engine/server/server.js';

/** @param prefixes the name prefixes of the service's other temporary files */
export function removeTemporaryFilesAtStart(
  { config, platform, log }: Pick<Server, 'config' | 'log' | 'platform'>,
  prefixes: readonly string[],
): void {
  const { aclfile, 'cluster-config-file': nodesFile, 'durable-group-file': groupFile } = config.values;
  const stateFiles = [config.filePath ?? '', textFromBytes(aclfile), textFromBytes(nodesFile), groupFile]
    .filter((path) => path !== '')
    .map((path) => replacementPrefix(platform.disk.absolutePath(path)));
  for (const prefix of [...stateFiles, ...prefixes]) {
    try {
      for (const path of removeLeftovers(platform, prefix)) log.notice(`Removed the temporary file ${path}`);
    } catch (error) {
      log.warning(`Can't remove the temporary files ${prefix}-*: ${systemErrorText(error)}`);
    }
  }
}
