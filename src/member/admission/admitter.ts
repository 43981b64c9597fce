/** Applies decisions/admission.ts: asks where an original would be, and records a new name or a separation in the folder. */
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
  /** The reason why the parts do not run. */
  objection: Objection | null = null;
  notes: readonly Note[] = [];
  /** The member's own name and its former addresses. */
  readonly ownPlaces: Peers;
  private readonly conditions: ConditionTimer<'clone'>;
  private formerPlaces: readonly MemberName[];
  /** The names of a folder whose release has not saved them. */
  private readonly namesInParts: readonly MemberName[];
  private mustBeReached: boolean;
  /** The former name, if the group has separated by itself in this run. */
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

  /** The members to ask besides those of the present list. */
  get formerNames(): readonly MemberName[] {
    const { name, names = this.namesInParts } = this.context.folder.state;
    return [...new Set([name, ...names])];
  }

  /** Whether a member without parts may start them now. */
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

  /** Whether a member with parts may keep them. */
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

  /** `vedette group separate`. Returns the reason against it, or null. */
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
   * Members that separate at the same time arrive at the same secret.
   * @param separated the group of a member that has gone first
   * @returns the problem, or null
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
  // The sentinel of a single member also knows those that are about to join.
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
