/** The interface between launch.ts and a composed server of either kind. */

import type { OtherLines } from '../../base/config/config-file.js';
import type { ServerConfig } from '../../base/config/server-config.js';
import type { ServerLog } from '../../base/log/logger.js';
import type { Platform } from '../../base/platform/platform.js';
import type { Server } from '../../engine/server/server.js';

export const READY = 'Ready to accept connections';

export type Role = 'master' | 'replica';

export interface ServiceDependencies {
  readonly platform: Platform;
  readonly config: ServerConfig;
  readonly log: ServerLog;
  /** The configuration lines that the server's components parse themselves. */
  readonly lines: OtherLines;
  readonly onRoleChange: (role: Role) => void;
  readonly exit: () => void;
}

/** A composed server. It does not listen yet. */
export interface Service {
  readonly server: Server;
  readonly runningMode: 'standalone' | 'sentinel' | 'cluster';
  /**
   * Called when the server listens: loads its data and starts its work.
   * @param done called with null when the server is ready, or with the reason why it cannot start
   */
  start(done: (problem: string | null) => void): void;
  /** Called before {@link start}. Returns why the server cannot lock its files, or null. */
  readonly lockFiles?: () => string | null;
  /** The status that a supervisor shows, in Redis's words. */
  status(): string;
  /** Releases resources that would outlive the process, such as lock files. Called at an orderly shutdown. */
  readonly release?: () => void;
}

/** @throws {ConfigFileError} for a line that one of the components refuses */
export type Compose = (dependencies: ServiceDependencies) => Service;
