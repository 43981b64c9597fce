/** The settings of `--proxy-only` that concern files: its Unix socket, and the directory in which it remembers its group. */
import { join } from 'node:path';
import type { Logger } from '../../../base/log/logger.js';
import type { Platform } from '../../../base/platform/platform.js';
import { isSystemError, systemErrorText } from '../../../base/platform/system-errors.js';
import { ServeError } from '../../../member/model/errors.js';
import type { AccessSettings, FrontSettings } from '../../../member/model/settings.js';
import type { ServeFlags } from './serve-command.js';

/** Apart from the files of a member, which may have the same `--dir`. */
const PROXY_DIRECTORY = 'proxy';

/** @throws ServeError */
export async function frontSettings(
  platform: Platform,
  flags: ServeFlags,
  access: AccessSettings,
  log: Logger,
): Promise<FrontSettings> {
  if (flags.socket !== undefined) await checkSocket(platform, flags.socket);
  const directory = platform.disk.absolutePath(join(flags.dir, PROXY_DIRECTORY));
  try {
    platform.disk.makeDirectorySync(directory);
    return { directory, ...access };
  } catch (error) {
    if (!isSystemError(error)) throw error;
    log.notice(
      `Cannot remember the group in ${directory}: ${systemErrorText(error)}. Choose a writable --dir, so that the next start accepts no other group, and does not depend on DNS.`,
    );
    return access;
  }
}

/** Listening replaces whatever has the path. That is right only for the socket of a process that has ended. @throws ServeError */
async function checkSocket({ disk, network }: Platform, path: string): Promise<void> {
  const isInUse = await new Promise<boolean>((resolve) => {
    const ignore = (): void => undefined;
    const onConnect = (): void => {
      resolve(true);
      connection.destroy();
    };
    const handler = {
      onConnect,
      onData: ignore,
      onDrain: ignore,
      onEnd: ignore,
      onClose: () => resolve(false),
    };
    const connection = network.connect({ path }, {}, handler);
  });
  if (isInUse) throw new ServeError('PORT_IN_USE', `--socket ${path} is in use by another process`);
  const status = disk.statusSync(path);
  if (status !== null && (status.isFile || status.isDirectory))
    throw new ServeError('BAD_SETTING', `--socket ${path} exists, and is not a socket`);
}
