/** The command line of `vedette migrate`. The code of its steps is loaded when they run. */
import { Option, type Command } from 'commander';
import type { Platform } from '../../../base/platform/platform.js';
import type { Terminal } from '../../../base/platform/terminal.js';
import { addLoginOptions } from '../login-flags.js';
import { countFrom, millisecondsFrom } from '../option-values.js';
import { addTlsOptions, useDefaultCa } from '../tls-flags.js';
import type { Step, MigrateFlags } from './migrate-flags.js';

const WRITERS_STOPPED = ['--writers-stopped', 'all writers are stopped, so do not fence the source'] as const;
const IGNORE_UNREACHABLE = [
  '--ignore-unreachable',
  'treat source servers that cannot be reached or identified as permanently stopped',
] as const;
const REPLACE_COPY = [
  '--replace-copy',
  "replace the target's copy, although the source is another one or may lack its writes",
] as const;
const ALLOW_EVICTION = [
  '--allow-eviction',
  'read a source that may evict keys to make room for the replies',
] as const;

export function addMigrateCommands(
  program: Command,
  platform: Platform,
  terminal: Terminal,
  onStatus: (status: number) => void,
): void {
  const migrate = program
    .command('migrate')
    .description('migrate a running Redis, Valkey or Vedette into an empty group')
    .addHelpText(
      'after',
      '\nExit status: 0 success, 1 failure, 2 blockers or differences, 3 a server is unavailable (worth a retry).',
    );
  const add = (step: Step, description: string): Command => {
    const command = migrate.command(step).description(description);
    addSourceOptions(command, step !== 'abort');
    if (step !== 'unfence') {
      command.requiredOption(
        '--to <address>',
        'the target: a member as HOST, HOST:PORT or URL, or a comma-separated list',
      );
      addTlsOptions(addLoginOptions(command));
    }
    if (['check', 'follow', 'copy', 'cutover'].includes(step))
      command.option(
        '--allow-wider-default',
        "accept that the target's user default lacks the restrictions of the source's",
      );
    return command
      .option('--timeout <time>', 'reply timeout for each server', millisecondsFrom(1), 3000)
      .option(
        '--wait <time>',
        'time to wait for a failover, or for the target to catch up',
        millisecondsFrom(1),
        15_000,
      )
      .option(
        '--json',
        'print JSON lines: progress has an event, and the last one has ok, or also code and error',
      )
      .action(async () => {
        useDefaultCa(command, platform);
        const { runStep } = await import('./run-migration-step.js');
        onStatus(await runStep(platform, terminal, step, command.opts<MigrateFlags>()));
      });
  };
  add('check', 'report what will not work, and change nothing').option(
    '--sample <keys>',
    'how many keys to examine',
    countFrom(0),
    100_000,
  );
  add('follow', 'copy the data, then replicate new writes until the cutover').option(...REPLACE_COPY);
  add('forward', "make the target's proxies send their clients to the source until the cutover")
    .option('--stop', 'end the forwarding')
    .option('--yes', 'end it without asking');
  add('copy', 'copy by SCAN and DUMP and then verify, for a source that refuses PSYNC')
    .requiredOption(...WRITERS_STOPPED)
    .option(...REPLACE_COPY)
    .option(...ALLOW_EVICTION);
  add('verify', 'compare the keys, values, expiry times and functions of both sides').option(
    ...ALLOW_EVICTION,
  );
  add('cutover', 'fence the source, wait for its last write, and open the target')
    .option('--verify', 'verify first, and compare the keys that keep changing while writes pause')
    .option(...WRITERS_STOPPED)
    .option(...IGNORE_UNREACHABLE)
    .option('--allow-weak-fence', 'accept a fence that a restart may remove, or that cannot stop reads')
    .option(...ALLOW_EVICTION)
    .addOption(
      new Option(
        '--source-lost',
        'the source is gone: open the target with the writes that it has',
      ).conflicts('verify'),
    );
  add('rollback', "undo a cutover: copy the target's data to the source, and remove the fence")
    .option('--yes', "replace the source's data without asking")
    .option('--replace-source', 'replace them although the target may lack writes of the source')
    .option(...WRITERS_STOPPED)
    .option(...IGNORE_UNREACHABLE);
  add('abort', 'delete the copy before a cutover or after a rollback, and open the empty target')
    .option('--yes', 'delete it without asking')
    .option('--discard-copy', 'delete it although the source does not answer, or may lack its writes');
  add('unfence', 'remove the fence of a source whose target is lost').option(
    '--yes',
    'remove it without asking',
  );
}

function addSourceOptions(command: Command, isRequired: boolean): void {
  const description =
    'the source: any server, sentinel, cluster node or member, as HOST:PORT or URL; add servers behind NAT with commas';
  command
    .addOption(new Option('--from <address>', description).makeOptionMandatory(isRequired))
    .option('--name <name>', "the master's name, if the source's sentinels monitor several")
    .option('--source-user <name>', 'user at the source')
    .option('--source-password-file <file>', 'its password, or VEDETTE_SOURCE_PASSWORD')
    .option('--source-sentinel-user <name>', "user at the source's sentinels, if different")
    .option('--source-sentinel-password-file <file>', 'its password, or VEDETTE_SOURCE_SENTINEL_PASSWORD')
    .option('--source-tls', 'connect to the source with TLS, as with a rediss:// URL')
    .option('--source-cacert <file>', 'CA certificates for the source (default: --cacert)')
    .option('--source-cert <file>', 'client certificate for the source')
    .option('--source-cert-key <file>', 'its private key')
    .option('--source-sni <name>', 'server name to send to the source')
    .option('--source-tls-expected-peer-name <names>', "the source's certificates need one of these names")
    .option('--source-insecure', "do not verify the source's certificate");
}
