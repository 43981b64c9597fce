/** Adds a sentinel to a server: reads its configuration lines, registers its commands and its INFO section. */
import { replicationPort } from '../base/config/client-port.js';
import type { ConfigLine } from '../base/config/errors.js';
import { ANNOTATION } from '../base/config/rewriter.js';
import { textFromBytes } from '../base/resp/ascii.js';
import { INFO_ORDER } from '../engine/server/info.js';
import type { Server } from '../engine/server/server.js';
import { sentinelCommands } from './commands/index.js';
import { configurationLines } from './configuration/configuration-lines.js';
import { readConfiguration } from './configuration/configuration.js';
import { PasswordFiles } from './configuration/password-files.js';
import { restoreUnverifiedPeers, unverifiedPeerLines } from './configuration/unverified-peers.js';
import { sentinelInfoSection } from './info-section.js';
import { defaultPeriods } from './timing-parameters.js';
import { Sentinel } from './sentinel.js';

export interface CreateSentinelOptions {
  /** A server in sentinel mode whose configuration has a file, without the commands of a sentinel. */
  readonly server: Server;
  /** The `sentinel ...` lines of the configuration. */
  readonly lines: readonly ConfigLine[];
  /** The comments with the state that Redis must not read. */
  readonly annotations: readonly string[];
}

/**
 * Makes a sentinel that is served by `server`. It watches nothing before its `start`.
 * @throws {ConfigFileError} for the first line that is not valid
 */
export function createSentinel({ server, lines, annotations }: CreateSentinelOptions): Sentinel {
  const { platform, config, log, pubsub } = server;
  const periods = defaultPeriods();
  const passwordFiles = new PasswordFiles(lines, platform.disk, log);
  if (passwordFiles.requirepass !== null) server.acl.useUnsavedPassword(passwordFiles.requirepass);
  const configuration = readConfiguration(passwordFiles.lines, {
    periods,
    isExecutable: (path) => platform.disk.statusSync(textFromBytes(path))?.isExecutable === true,
  });
  const sentinel = new Sentinel({
    platform,
    config,
    log,
    pubsub,
    periods,
    configuration,
    acl: server.acl,
    writer: server.configWriter,
    network: server.tls.replicationNetwork,
    processId: server.runId,
    port: () => replicationPort(config.values),
  });
  sentinel.historyStore.restore(annotations);
  restoreUnverifiedPeers(sentinel.masters.values(), annotations);
  const annotationLines = (): string[] => [
    ...sentinel.historyStore.takeLines(),
    ...unverifiedPeerLines(sentinel.masters.values()),
  ];
  config.addRewriteSource(() => {
    const current = sentinel.describe();
    return [
      ...passwordFiles.rewritten(configurationLines(current, sentinel.formerMasters), current.masters),
      { option: ANNOTATION, lines: annotationLines().map((text) => ({ text, force: true })) },
    ];
  });
  server.commands.register(sentinelCommands(sentinel));
  server.info.add(INFO_ORDER.sentinel, sentinelInfoSection(sentinel));
  server.shutdown.addParticipant({
    finish: (_options, done) => {
      sentinel.historyStore.flush();
      sentinel.store.whenIdle(() => done(true));
    },
  });
  return sentinel;
}
