/**
 * Applies decisions/admission.ts: probes the addresses at which the original of a copied data directory would run, and records a new name
 * or a separation in the data directory.
 */
import { formatAddress } from '../../client/address.js';
import type { Logger } from '../../base/log/logger.js';
import { isSystemError, systemErrorText } from '../../base/platform/system-errors.js';
import {
  decideAdmission,
  objectionTo,
  refusalOfSeparation,
  separatedMember,
  type AdmissionFacts,
  type Objection,
  type SeparatedGroup,
} from '../decisions/admission.js';
import type { GroupView } from '../decisions/group-view.js';
import type { Folder } from '../directory/folder.js';
import { ConditionTimer } from '../model/condition-timer.js';
import { addressOf, describeList, isMemberName, nameAt, type MemberName } from '../model/member-list.js';
import type { Note } from '../model/note-kinds.js';
import type { Deadlines } from '../model/schedule.js';
import type { Machine, MemberSettings } from '../model/settings.js';
import type { PeersOwner } from '../peers/peer-stream.js';
import { Peers } from '../peers/peers.js';
import { separatedLabel } from '../../replication/dataset/identity.js';
import { datasetIdOf } from '../model/dataset.js';
import { firstKeyring } from '../model/keyring.js';
import { REPORT_EXPIRY_MS } from '../times.js';
import { forgetOriginal, renamedGroup, renamingIn } from './separation.js';

export interface AdmitterContext {
  readonly machine: Machine;
  readonly settings: MemberSettings;
  readonly folder: Folder;
  readonly log: Logger;
  readonly schedule: Deadlines;
}

export class Admitter {
  /** Why the member's components must not run; null if nothing is known against it. */
  objection: Objection | null = null;
  notes: readonly Note[] = [];
  /** Probes the member's own name and its former addresses, to detect a clone or an original that is still running. */
  readonly ownPlaces: Peers;
  private readonly conditions: ConditionTimer<'clone'>;
  private formerPlaces: readonly MemberName[];
  /** The member list according to the configuration files, for a data directory whose release did not save that list. */
  private readonly namesInParts: readonly MemberName[];
  private mustBeReached: boolean;
  /** The member's former name, if this process has automatically separated the group from its original. */
  private original: MemberName | null = null;

  constructor(
    private readonly context: AdmitterContext,
    private readonly owner: PeersOwner & { onSecretChange(): void },
  ) {
    const { machine, settings, folder } = context;
    const { timers, clock } = machine.platform;
    const request: PeersOwner['request'] = (name) => ({ ...owner.request(name), sender: null });
    this.ownPlaces = new Peers(
      { clock, timers, network: machine.network },
      { onChange: () => owner.onChange(), request, ownRunId: owner.ownRunId },
    );
    this.conditions = new ConditionTimer(context.schedule);
    const { port } = addressOf(folder.state.name, 'clients');
    const lost = folder.state.machineAddresses?.filter(
      (each) => settings.machineAddresses?.includes(each) === false,
    );
    this.formerPlaces = (lost ?? []).map((host) => formatAddress({ host, port })).filter(isMemberName);
    this.mustBeReached = this.formerPlaces.length > 0;
    this.namesInParts = namesInPartsOf(folder);
  }

  /** The members to probe besides those of the current list. */
  get formerNames(): readonly MemberName[] {
    const { name, names = this.namesInParts } = this.context.folder.state;
    return [...new Set([name, ...names])];
  }

  /** Whether the member is admitted to its group, and so may start its servers and proxy now. */
  admits(groupView: GroupView): boolean {
    const { folder, settings } = this.context;
    if (folder.pending !== null) return false;
    const facts = this.factsIn(groupView);
    const found = objectionTo(facts);
    const separated = found?.kind === 'twin' ? null : separatedMember(facts);
    this.notes = [];
    if (separated !== null) {
      this.separate(facts, separated);
      return false;
    }
    if (this.objection?.kind !== 'copy') this.objection = found;
    if (found?.kind === 'clone' && !this.conditions.hasHeld('clone', true, REPORT_EXPIRY_MS))
      this.objection = null;
    else if (found?.kind === 'clone') this.mustBeReached = true;
    else this.conditions.hasHeld('clone', false, 0);
    if (found !== null || this.objection !== null) return false;
    const admission = decideAdmission(facts);
    if (admission.kind === 'wait') this.notes = admission.note === null ? [] : [admission.note];
    if (admission.kind === 'rename')
      folder.save({ name: settings.self, formerName: facts.savedName }, () => this.owner.onChange());
    if (admission.kind === 'separate') {
      this.original = facts.savedName;
      this.separate(facts, null);
    }
    if (admission.kind !== 'admit') return false;
    this.formerPlaces = [];
    this.mustBeReached = false;
    return true;
  }

  /** Whether the member is still admitted to its group, and so may keep its servers and proxy running. */
  keeps(groupView: GroupView): boolean {
    const found = objectionTo(this.factsIn(groupView));
    const isClone = this.conditions.hasHeld('clone', found?.kind === 'clone', REPORT_EXPIRY_MS);
    this.objection = found?.kind === 'clone' && !isClone ? null : found;
    this.mustBeReached = isClone;
    const { original } = this;
    const contact = original === null ? undefined : this.ownPlaces.contacts.get(original);
    this.notes =
      contact?.kind === 'other-group'
        ? [
            {
              kind: 'information',
              text: `The data directory of ${groupView.own.name} was copied from ${original}, which is running again.`,
              detail: 'They are separate groups, and share no writes.',
            },
          ]
        : [];
    if (found === null) this.remember(groupView);
    return this.objection === null;
  }

  /** `vedette group separate`. Returns the reason for a refusal, or null. */
  separateByOrder(groupView: GroupView): string | null {
    const facts = this.factsIn(groupView);
    if (this.objection === null && facts.savedName === facts.own.name)
      return 'this member was not started from a copied data directory';
    return refusalOfSeparation(facts) ?? this.separate(facts, null);
  }

  close(): void {
    this.ownPlaces.watch([]);
  }

  private factsIn({ own, group, contacts, shards }: GroupView): AdmissionFacts {
    const { ownPlaces, formerNames, mustBeReached, original } = this;
    ownPlaces.watch([own.name, ...this.formerPlaces, ...(original === null ? [] : [original])]);
    const places = new Map([...ownPlaces.contacts].filter(([name]) => name !== original));
    const { name: savedName, secret } = this.context.folder.state;
    const shard = group.layout === null ? shards[0] : null;
    return { own, group, shard, secret, savedName, formerNames, contacts, ownPlaces: places, mustBeReached };
  }

  private remember(groupView: GroupView): void {
    const { folder, settings } = this.context;
    const { list, machineAddresses } = settings;
    const { state } = folder;
    const names = groupView.own.isReady && groupView.agreementOn(list) !== null ? list.names : state.names;
    if (names?.join() !== state.names?.join() || machineAddresses?.join() !== state.machineAddresses?.join())
      folder.save({ names, machineAddresses }, () => undefined);
  }

  /**
   * Turns copied data directories into a separate group. Members that separate concurrently derive the same new secret.
   * @param separated the new group, if another member has separated first
   * @returns the error, or null
   */
  private separate(facts: AdmissionFacts, separated: SeparatedGroup | null): string | null {
    const { folder, settings, machine, log } = this.context;
    const { self, list, machineAddresses } = settings;
    const rename = renamingIn(facts);
    try {
      forgetOriginal(folder, rename);
      for (const shard of folder.state.shards ?? []) forgetOriginal(folder.filesOf(shard), rename);
    } catch (error) {
      if (!isSystemError(error)) throw error;
      const problem = `The files of ${self} cannot be changed: ${systemErrorText(error)}.`;
      this.notes = [{ kind: 'problem', text: problem }];
      return problem;
    }
    const { group, secret, keyring } = separated ?? {
      group: renamedGroup(facts.group, rename),
      secret: machine.platform.hash.sha256Hex(`${folder.state.secret} separated ${describeList(list)}`),
    };
    const names = [...new Set(facts.formerNames.map(rename))].filter((name) => list.names.includes(name));
    const { hash } = machine.platform;
    const dataset = datasetIdOf(hash, keyring ?? firstKeyring(hash, secret));
    const branch = hash.sha256Hex(`${dataset} branch`).slice(0, 40);
    const change = {
      group,
      identity: { label: separatedLabel(folder.identity.label, { dataset, branch }), replaces: [] },
      secret,
      keyring,
      name: self,
      formerName: facts.savedName,
      names,
      machineAddresses,
      hasLeft: false,
      layoutVote: undefined,
    };
    folder.save(change, () => {
      log.notice(
        `The data directory belonged to ${facts.savedName}. This group is now separate from the original one.`,
      );
      this.objection = null;
      this.formerPlaces = [];
      this.mustBeReached = false;
      this.ownPlaces.watch([]);
      this.owner.onSecretChange();
    });
    return null;
  }
}

function namesInPartsOf(folder: Folder): MemberName[] {
  const { group } = folder.state;
  // A group of one is skipped, because its sentinel file also lists members that are only about to join.
  if (group === null || group.size.quorum === 1) return [];
  const monitored = folder.savedConfig('sentinel').flatMap(([first, option, , host, port]) => {
    const kind = option === 'known-sentinel' ? 'sentinel' : 'server';
    const isAddress = first === 'sentinel' && ['monitor', 'known-replica', 'known-sentinel'].includes(option);
    return isAddress ? [nameAt({ host, port: Number(port) }, kind)] : [];
  });
  return [...monitored, ...(group.layout?.shards.flatMap(({ members }) => members) ?? [])].filter(
    isMemberName,
  );
}
