/**
 * Applies decisions/startup-admission.ts: probes the addresses at which the original of a copied data directory would run, and records a new name
 * or a separation in the data directory.
 */
import { formatAddress } from '../../client/address.js';
import type { Logger } from '../../base/log/logger.js';
import { isSystemError, systemErrorText } from '../../base/platform/system-errors.js';
import {
  decideAdmission,
  admissionBlocker,
  separationRefusal,
  separatedMember,
  type AdmissionFacts,
  type AdmissionBlocker,
  type SeparatedGroup,
} from '../decisions/startup-admission.js';
import type { GroupView } from '../decisions/group-view.js';
import type { MemberDirectory } from '../directory/member-directory.js';
import { StatusConditionTimer } from '../model/status-condition-timer.js';
import { addressOf, describeList, isMemberName, nameAt, type MemberName } from '../model/member-list.js';
import type { MemberCondition } from '../model/status-conditions.js';
import type { Deadlines } from '../model/reconcile-scheduler.js';
import type { Machine, MemberSettings } from '../model/settings.js';
import type { PeersOwner } from '../peers/peer-stream.js';
import { Peers } from '../peers/peers.js';
import { separatedLabel } from '../../replication/dataset/identity.js';
import { datasetIdOf } from '../model/dataset-identity.js';
import { firstKeyring } from '../model/keyring.js';
import { REPORT_EXPIRY_MS } from '../timeouts.js';
import { forgetOriginal, renamedGroup, renamingIn } from './cloned-directory-separation.js';

export interface AdmissionContext {
  readonly machine: Machine;
  readonly settings: MemberSettings;
  readonly memberDirectory: MemberDirectory;
  readonly log: Logger;
  readonly schedule: Deadlines;
}

export class AdmissionController {
  /** Why the member's components must not run; null if nothing is known against it. */
  blocker: AdmissionBlocker | null = null;
  conditions: readonly MemberCondition[] = [];
  /** Probes the member's own name and its former addresses, to detect a clone or an original that is still running. */
  readonly selfProbes: Peers;
  private readonly conditionTimer: StatusConditionTimer<'clone'>;
  private formerAddresses: readonly MemberName[];
  /** The member list according to the configuration files, for a data directory whose release did not save that list. */
  private readonly namesInConfigFiles: readonly MemberName[];
  private mustBeReached: boolean;
  /** The member's former name, if this process has automatically separated the group from its original. */
  private original: MemberName | null = null;

  constructor(
    private readonly context: AdmissionContext,
    private readonly owner: PeersOwner & { onSecretChange(): void },
  ) {
    const { machine, settings, memberDirectory } = context;
    const { timers, clock } = machine.platform;
    const request: PeersOwner['request'] = (name) => ({ ...owner.request(name), sender: null });
    this.selfProbes = new Peers(
      { clock, timers, network: machine.network },
      { onChange: () => owner.onChange(), request, localRunId: owner.localRunId },
    );
    this.conditionTimer = new StatusConditionTimer(context.schedule);
    const { port } = addressOf(memberDirectory.state.name, 'clients');
    const lost = memberDirectory.state.machineAddresses?.filter(
      (each) => settings.machineAddresses?.includes(each) === false,
    );
    this.formerAddresses = (lost ?? []).map((host) => formatAddress({ host, port })).filter(isMemberName);
    this.mustBeReached = this.formerAddresses.length > 0;
    this.namesInConfigFiles = namesInConfigFilesOf(memberDirectory);
  }

  /** The members to probe besides those of the current list. */
  get formerNames(): readonly MemberName[] {
    const { name, names = this.namesInConfigFiles } = this.context.memberDirectory.state;
    return [...new Set([name, ...names])];
  }

  /** Whether the member may start its servers and proxy now. */
  admits(groupView: GroupView): boolean {
    const { memberDirectory, settings } = this.context;
    if (memberDirectory.pending !== null) return false;
    const facts = this.factsIn(groupView);
    const found = admissionBlocker(facts);
    const separated = found?.kind === 'twin' ? null : separatedMember(facts);
    this.conditions = [];
    if (separated !== null) {
      this.separate(facts, separated);
      return false;
    }
    if (this.blocker?.kind !== 'copy') this.blocker = found;
    if (found?.kind === 'clone' && !this.conditionTimer.hasHeld('clone', true, REPORT_EXPIRY_MS))
      this.blocker = null;
    else if (found?.kind === 'clone') this.mustBeReached = true;
    else this.conditionTimer.hasHeld('clone', false, 0);
    if (found !== null || this.blocker !== null) return false;
    const admission = decideAdmission(facts);
    if (admission.kind === 'wait')
      this.conditions = admission.condition === null ? [] : [admission.condition];
    if (admission.kind === 'rename')
      memberDirectory.save({ name: settings.self, formerName: facts.savedName }, () => this.owner.onChange());
    if (admission.kind === 'separate') {
      this.original = facts.savedName;
      this.separate(facts, null);
    }
    if (admission.kind !== 'admit') return false;
    this.formerAddresses = [];
    this.mustBeReached = false;
    return true;
  }

  /** Whether the member may keep its servers and proxy running. */
  staysAdmitted(groupView: GroupView): boolean {
    const found = admissionBlocker(this.factsIn(groupView));
    const isClone = this.conditionTimer.hasHeld('clone', found?.kind === 'clone', REPORT_EXPIRY_MS);
    this.blocker = found?.kind === 'clone' && !isClone ? null : found;
    this.mustBeReached = isClone;
    const { original } = this;
    const contact = original === null ? undefined : this.selfProbes.contacts.get(original);
    this.conditions =
      contact?.kind === 'other-group'
        ? [
            {
              kind: 'information',
              text: `The data directory of ${groupView.localMember.name} was copied from ${original}, which is running again.`,
              detail: 'They are separate groups, and share no writes.',
            },
          ]
        : [];
    if (found === null) this.saveListAndAddresses(groupView);
    return this.blocker === null;
  }

  /** `vedette group separate`. Returns the reason for a refusal, or null. */
  separateOnCommand(groupView: GroupView): string | null {
    const facts = this.factsIn(groupView);
    if (this.blocker === null && facts.savedName === facts.localMember.name)
      return 'this member was not started from a copied data directory';
    return separationRefusal(facts) ?? this.separate(facts, null);
  }

  close(): void {
    this.selfProbes.watch([]);
  }

  private factsIn({ localMember, group, contacts, shards }: GroupView): AdmissionFacts {
    const { selfProbes, formerNames, mustBeReached, original } = this;
    selfProbes.watch([localMember.name, ...this.formerAddresses, ...(original === null ? [] : [original])]);
    const probes = new Map([...selfProbes.contacts].filter(([name]) => name !== original));
    const { name: savedName, secret } = this.context.memberDirectory.state;
    const shard = group.layout === null ? shards[0] : null;
    return {
      localMember,
      group,
      shard,
      secret,
      savedName,
      formerNames,
      contacts,
      selfProbes: probes,
      mustBeReached,
    };
  }

  private saveListAndAddresses(groupView: GroupView): void {
    const { memberDirectory, settings } = this.context;
    const { list, machineAddresses } = settings;
    const { state } = memberDirectory;
    const names =
      groupView.localMember.isReady && groupView.agreementOn(list) !== null ? list.names : state.names;
    if (names?.join() !== state.names?.join() || machineAddresses?.join() !== state.machineAddresses?.join())
      memberDirectory.save({ names, machineAddresses }, () => undefined);
  }

  /**
   * Turns copied data directories into a separate group. Members that separate concurrently derive the same new secret.
   * @param separated the new group, if another member has separated first
   * @returns the error, or null
   */
  private separate(facts: AdmissionFacts, separated: SeparatedGroup | null): string | null {
    const { memberDirectory, settings, machine, log } = this.context;
    const { self, list, machineAddresses } = settings;
    const rename = renamingIn(facts);
    try {
      forgetOriginal(memberDirectory, rename);
      for (const shard of memberDirectory.state.shards ?? [])
        forgetOriginal(memberDirectory.filesOf(shard), rename);
    } catch (error) {
      if (!isSystemError(error)) throw error;
      const problem = `The files of ${self} cannot be changed: ${systemErrorText(error)}.`;
      this.conditions = [{ kind: 'problem', text: problem }];
      return problem;
    }
    const { group, secret, keyring } = separated ?? {
      group: renamedGroup(facts.group, rename),
      secret: machine.platform.hash.sha256Hex(
        `${memberDirectory.state.secret} separated ${describeList(list)}`,
      ),
    };
    const names = [...new Set(facts.formerNames.map(rename))].filter((name) => list.names.includes(name));
    const { hash } = machine.platform;
    const dataset = datasetIdOf(hash, keyring ?? firstKeyring(hash, secret));
    const branch = hash.sha256Hex(`${dataset} branch`).slice(0, 40);
    const change = {
      group,
      identity: { label: separatedLabel(memberDirectory.identity.label, { dataset, branch }), replaces: [] },
      secret,
      keyring,
      name: self,
      formerName: facts.savedName,
      names,
      machineAddresses,
      hasLeft: false,
      layoutVote: undefined,
    };
    memberDirectory.save(change, () => {
      log.notice(
        `The data directory belonged to ${facts.savedName}. This group is now separate from the original one.`,
      );
      this.blocker = null;
      this.formerAddresses = [];
      this.mustBeReached = false;
      this.selfProbes.watch([]);
      this.owner.onSecretChange();
    });
    return null;
  }
}

function namesInConfigFilesOf(memberDirectory: MemberDirectory): MemberName[] {
  const { group } = memberDirectory.state;
  // A group of one is skipped, because its sentinel file also lists members that are only about to join.
  if (group === null || group.size.quorum === 1) return [];
  const monitored = memberDirectory.savedConfig('sentinel').flatMap(([first, option, , host, port]) => {
    const kind = option === 'known-sentinel' ? 'sentinel' : 'server';
    const isAddress = first === 'sentinel' && ['monitor', 'known-replica', 'known-sentinel'].includes(option);
    return isAddress ? [nameAt({ host, port: Number(port) }, kind)] : [];
  });
  return [...monitored, ...(group.layout?.shards.flatMap(({ members }) => members) ?? [])].filter(
    isMemberName,
  );
}
