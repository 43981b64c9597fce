/** `vedette group`: the decisions that a group of `vedette serve` leaves to its operator. */
import { Option, type Command } from 'commander';
import type { LoginFlags } from '../../cli/logins.js';
import type { Platform } from '../../platform/platform.js';
import type { Terminal } from '../../platform/terminal.js';
import { parseMemberName, type MemberName } from '../../serve/model/member-list.js';
import { addLoginOptions } from '../login-flags.js';
import { Screen } from '../screen.js';
import { addTlsOptions, type TlsFlags } from '../tls-flags.js';
import type { MemberAccess } from './member-access.js';
import type { Moment } from './rebalancing-plan.js';

interface GroupFlags extends LoginFlags, TlsFlags {
  readonly writersStopped?: true;
  readonly dryRun?: true;
  readonly revert?: string;
  readonly revertUser?: string;
  readonly members?: string;
  readonly only?: Moment;
  readonly formerMembersFile?: string;
}

export function addGroupCommands(
  program: Command,
  platform: Platform,
  terminal: Terminal,
  onStatus: (status: number) => void,
): void {
  const group = program.command('group').description('give an order to a group of `vedette serve`');
  const screen = new Screen(terminal, platform, false);
  const add = (
    name: string,
    description: string,
    run: (connect: () => MemberAccess, member: MemberName, flags: GroupFlags) => Promise<void>,
  ): Command =>
    addTlsOptions(
      addLoginOptions(group.command(name).description(description).argument('<member>', 'HOST or HOST:PORT')),
    ).action(async (member: string, flags: GroupFlags) => {
      const { MemberAccess } = await import('./member-access.js');
      await run(() => new MemberAccess(platform, flags), parseMemberName(member), flags);
    });

  add(
    'take-over',
    'end --replicate-from: the source refuses writes, and the group forms from its data',
    async (connect, member, flags) => {
      const { takeOver } = await import('./orders.js');
      await takeOver(connect(), screen, member, {
        areWritersStopped: flags.writersStopped === true,
        isDryRun: flags.dryRun === true,
      });
    },
  )
    .option('--writers-stopped', 'leave the source as it is, because no client writes to it any more')
    .option('--dry-run', 'only tell which users and settings come along, and which do not');

  add(
    'changes',
    'list the users and settings that commands have changed, or take a change back',
    async (connect, member, flags) => {
      const { changes } = await import('./access-orders.js');
      await changes(connect(), screen, member, flags);
    },
  )
    .option('--revert <directive>', 'give this directive the value of --config again')
    .option('--revert-user <name>', 'make this user that of --config again, or delete it if it is not there');

  add(
    'rotate-secret',
    'change the secret with which the members log in to each other',
    async (connect, member) => {
      const { rotateSecret } = await import('./access-orders.js');
      await rotateSecret(connect(), screen, member);
    },
  );

  add(
    'accept-loss',
    "go on with this member's data, although the last writes may be missing",
    async (connect, member) => {
      const { acceptLoss } = await import('./orders.js');
      await acceptLoss(connect(), screen, member);
    },
  );

  add('separate', 'make members with copied folders a group of their own', async (connect, member) => {
    const { separate } = await import('./orders.js');
    await separate(connect(), screen, member);
  });

  add(
    'rebalance',
    'move slots to the new shards of a cluster, and away from those that leave',
    async (connect, member, flags) => {
      const { rebalance, removesMembers } = await import('./rebalance.js');
      const { only, members, formerMembersFile: file } = flags;
      // Before the first installation not even the password exists.
      if (
        only === 'before' &&
        members !== undefined &&
        file !== undefined &&
        !removesMembers(platform.disk, file, members)
      )
        return screen.line('No member leaves, so no slot has to move.');
      onStatus(await rebalance(connect(), terminal, member, flags));
    },
  )
    .option('--members <names>', 'the list that the members are going to get (default: that of this member)')
    .addOption(
      new Option(
        '--only <moment>',
        'for a rollout of that list: before it, only empty the shards that leave; after it, wait for the list first',
      ).choices(['before', 'after']),
    )
    .addOption(
      new Option(
        '--former-members-file <file>',
        'with --only before: ask no member if this file is missing, or if all in its list stay',
      ).env('VEDETTE_FORMER_MEMBERS_FILE'),
    );
}
