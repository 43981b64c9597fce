/** The names of the files in one virtual directory, and which of them a power failure leaves. */

/** One atomic change. A rename has two entries; null removes a name. */
type Change<File> = readonly (readonly [name: string, file: File | null])[];

export class DirectoryEntries<File> {
  private visible: Map<string, File>;
  private synced: Map<string, File>;
  private unsynced: Change<File>[] = [];

  constructor(files: Iterable<readonly [string, File]> = []) {
    this.visible = new Map(files);
    this.synced = new Map(this.visible);
  }

  get files(): ReadonlyMap<string, File> {
    return this.visible;
  }

  get durableFiles(): ReadonlyMap<string, File> {
    return this.synced;
  }

  change(...change: Change<File>): void {
    apply(change, this.visible);
    this.unsynced.push(change);
  }

  sync(): void {
    this.synced = new Map(this.visible);
    this.unsynced = [];
  }

  /** Makes the present state of one name durable. */
  syncName(name: string): void {
    apply([[name, this.visible.get(name) ?? null]], this.synced);
    this.unsynced = this.unsynced.map((change) => change.filter(([changed]) => changed !== name));
  }

  /** Keeps any subset of the unsynced changes. Only those of the same name are ordered, so a lost one takes the later ones with it. */
  crash(survives: (index: number) => boolean): void {
    const lostNames = new Set<string>();
    for (const [index, change] of this.unsynced.entries()) {
      if (change.every(([name]) => !lostNames.has(name)) && survives(index)) apply(change, this.synced);
      else for (const [name] of change) lostNames.add(name);
    }
    this.visible = new Map(this.synced);
    this.unsynced = [];
  }
}

function apply<File>(change: Change<File>, files: Map<string, File>): void {
  for (const [name, file] of change) {
    if (file === null) files.delete(name);
    else files.set(name, file);
  }
}
