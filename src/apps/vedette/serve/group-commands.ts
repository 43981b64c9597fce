/** `vedette verify`, and `vedette group`: the decisions that a group of `vedette serve` leaves to its operator. */
import { Option, type Command } from 'commander';
import type { LoginFlags } from '../../vedette-cli/logins.js';
import type { Platform } from '../../../base/platform/platform.js';
import type { Terminal } from '../../../base/platform/terminal.js';
import type { MemberName } from '../../../member/model/member-list.js';
import { addLoginOptions } from '../login-flags.js';
import { addAddressOptions, membersOf } from '../address-flags.js';
import { isConfirmed } from '../confirmation.js';
import { parseAddressArguments } from '../address-argument.js';
import { OutputPrinter } from '../output-printer.js';
import { addTlsOptions, type TlsFlags } from '../tls-flags.js';
import type { MemberClient } from './member-client.js';
import { countFrom } from '../option-values.js';
import type { ReshardFlags } from '../reshard/reshard.js';
import { adminCommandArgs } from '../target-flags.js';

const DRY_RUN_HELP = 'only show the moves, and check that the data would fit in memory';

interface GroupFlags extends LoginFlags, TlsFlags, ReshardFlags {
  readonly json?: true;
  readonly yes?: true;
  readonly revert?: string;
  readonly revertUser?: string;
  readonly formerMembersFile?: string;
}

interface Recipient {
  readonly access: MemberClient;
  readonly member: MemberName;
}

export function addGroupCommands(
  program: Command,
  platform: Platform,
  terminal: Terminal,
  onStatus: (status: number) => void,
): void {
  const group = program.command('group').description('administer a `vedette serve` group');
  const screen = new OutputPrinter(terminal, platform, false);
  const add = (
    name: string,
    description: string,
    run: (connect: () => Promise<Recipient>, flags: GroupFlags, command: Command) => Promise<void>,
    parent = group,
  ): Command =>
    addTlsOptions(
      addLoginOptions(addAddressOptions(parent.command(name).description(description), platform, 'member')),
    ).action(async (_member: unknown, flags: GroupFlags, command: Command) => {
      const names = membersOf(command);
      if (names.length === 0) command.error('error: a member or VEDETTE_MEMBERS must be given');
      const { MemberClient } = await import('./member-client.js');
      await run(() => recipientAmong(new MemberClient(platform, flags), names), flags, command);
    });

  add('changes', 'list or revert runtime changes to users and settings', async (connect, flags) => {
    const { changes } = await import('./changes-and-secret-commands.js');
    const { access, member } = await connect();
    await changes(access, screen, member, flags);
  })
    .option('--revert <directive>', 'reset this directive to its value in --config')
    .option(
      '--revert-user <name>',
      'reset this user to its definition in --config, or delete it if it has none',
    );

  add(
    'rotate-secret',
    'rotate the secret that members use to authenticate to each other',
    async (connect) => {
      const { rotateSecret } = await import('./changes-and-secret-commands.js');
      const { access, member } = await connect();
      await rotateSecret(access, screen, member);
    },
  );

  add(
    'accept-loss',
    "force the group to continue with this member's data, or without a lost shard; states what is lost",
    async (connect, flags, command) => {
      if (membersOf(command).length > 1)
        command.error('error: name the one member whose data are to be kept');
      const { acceptLoss } = await import('../accept-loss/accept-loss.js');
      const { access, member } = await connect();
      const shouldPrompt = terminal.isInputTerminal && flags.yes !== true;
      await acceptLoss(access, screen, member, {
        isDryRun: flags.dryRun,
        confirm: shouldPrompt ? () => isConfirmed(terminal) : undefined,
      });
    },
  )
    .option('--dry-run', 'only state what would be lost')
    .option('--yes', 'do not ask at a terminal before whole slots are given up');

  add(
    'verify',
    'compare the data of all members, and list the keys that differ',
    async (connect, flags) => {
      const { verify } = await import('../verify/verify.js');
      const { access, member } = await connect();
      onStatus(
        await verify(
          access,
          new OutputPrinter(terminal, platform, flags.json ?? false),
          member,
          adminCommandArgs(platform, flags),
        ),
      );
    },
    program,
  )
    .option('--json', 'print one JSON object')
    .addHelpText(
      'after',
      '\nExit status: 0 all members agree, 1 the data differ or the command failed, 2 not all members answered',
    );

  add(
    'resync',
    "discard this member's data, and resynchronize it from the group",
    async (connect, flags, command) => {
      if (membersOf(command).length > 1)
        command.error('error: name the one member whose data are to be replaced');
      const { resync } = await import('../verify/resync.js');
      const { access, member } = await connect();
      onStatus(await resync(access, screen, member, adminCommandArgs(platform, flags)));
    },
  );

  add(
    'separate',
    'turn members started from copied data directories into a separate group',
    async (connect) => {
      const { separate } = await import('./admin-commands.js');
      const { access, member } = await connect();
      await separate(access, screen, member);
    },
  );

  add(
    'start-empty',
    'let a new, empty group serve although a backup, a file or a sidecar shows other data',
    async (connect) => {
      const { startEmpty } = await import('./admin-commands.js');
      const { access, member } = await connect();
      await startEmpty(access, screen, member);
    },
  );

  add('adopt-sidecars', 'let sidecars that have served another group serve this one', async (connect) => {
    const { access, member } = await connect();
    await access.fetchReport(member, 'adopt-sidecars');
    screen.line('The waiting sidecars serve this group now.');
  });

  const runReshard = async (connect: () => Promise<Recipient>, flags: GroupFlags): Promise<void> => {
    const { reshard, removesMembers } = await import('../reshard/reshard.js');
    const { only, members, formerMembersFile: file } = flags;
    // Checked before connecting, because before the first installation not even the password exists.
    if (
      only === 'before' &&
      members !== undefined &&
      file !== undefined &&
      !removesMembers(platform.disk, file, members)
    )
      return screen.line('No member leaves, so no slot has to move.');
    const { access, member } = await connect();
    await reshard(access, terminal, member, flags);
  };

  add('reshard', 'change the number of shards while clients keep working', runReshard)
    .requiredOption('--shards <count>', 'the new number of shards', countFrom(1))
    .option('--dry-run', DRY_RUN_HELP)
    .option(
      '--members <names>',
      'the members that are to run the shards (default: those that do now)',
      memberList,
    )
    .addOption(
      new Option(
        '--only <phase>',
        'the phase of a rollout: "after" first waits until every member has the new member list',
      ).choices(['after']),
    );

  add('rebalance', 'spread the data over added members, and drain those that leave', runReshard)
    .option('--dry-run', DRY_RUN_HELP)
    .option(
      '--members <names>',
      "the desired member list (default: that of an unfinished change, or this member's list)",
      memberList,
    )
    .addOption(
      new Option(
        '--only <phase>',
        'one phase of rolling out that list: "before" only drains the departing members; "after" first waits for the new list',
      ).choices(['before', 'after']),
    )
    .addOption(
      new Option(
        '--former-members-file <file>',
        'with --only before: do nothing if this file is missing, or if all members listed in it stay',
      ).env('VEDETTE_FORMER_MEMBERS_FILE'),
    );
}

function memberList(text: string): string {
  return parseAddressArguments(text)
    .map(({ address }) => address)
    .join(',');
}

/**
 * Chooses the first member that responds. If none does, the admin command goes to the first name, and fails or waits with its own error.
 */
async function recipientAmong(access: MemberClient, names: readonly MemberName[]): Promise<Recipient> {
  if (names.length === 1) return { access, member: names[0] };
  const responses = names.map((name) => access.fetchReport(name).then(() => name));
  return { access, member: await Promise.any(responses).catch(() => names[0]) };
}
