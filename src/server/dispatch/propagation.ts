/**
 * The single point where writes leave the server, for the append-only log and for the replicas' stream.
 *
 * An execution unit is a command with all its effects, a whole EXEC, or a script. Its writes are collected and sent
 * when it ends. A single write is sent as it is; several are sent between MULTI and EXEC. Each command is encoded
 * once, and all sinks get the same bytes. Only a script can choose the destination of its writes (redis.set_repl);
 * each sink then gets a unit of its own.
 *
 * Sinks only append to their buffers here. The order in which the buffers are written is that of before-replies.ts.
 */
import { writeHeader, writeLatin1 } from '../../resp/output-buffer.js';
import type { Request } from '../../resp/request.js';

/** The two destinations of propagated commands. */
export type Destination = 'log' | 'replicas';

/** The destinations that receive a command. */
export type Audience = 'all' | Destination | 'nobody';

/** Receives encoded commands in order. */
export interface PropagationSink {
  readonly destination: Destination;
  /**
   * @param databaseIndex the database the command ran in, -1 for MULTI and EXEC (which need no SELECT)
   * @param encoded one RESP command; only valid during the call
   * @param args the same command, as strings or as bytes in the input; null for MULTI and EXEC
   */
  append(databaseIndex: number, encoded: Buffer, args: readonly string[] | Request | null): void;
}

const INITIAL_SCRATCH_BYTES = 16 * 1024;
/** An encoding buffer that one huge command made larger than this is replaced by a small one. */
const SCRATCH_LIMIT_BYTES = 1024 * 1024;
const MULTI = Buffer.from('*1\r\n$5\r\nMULTI\r\n', 'latin1');
const EXEC = Buffer.from('*1\r\n$4\r\nEXEC\r\n', 'latin1');

export class Propagation {
  private sinks: PropagationSink[] = [];
  private databaseIndexes: number[] = [];
  private commands: (readonly string[])[] = [];
  /** The audience of the commands that are added now. */
  audience: Audience = 'all';
  /** The destination of each command that does not go to all sinks, by the command's index in the unit. */
  private narrowed: Map<number, Destination> | null = null;
  private scratch = Buffer.allocUnsafeSlow(INITIAL_SCRATCH_BYTES);

  addSink(sink: PropagationSink): void {
    this.sinks = [...this.sinks, sink];
  }

  removeSink(sink: PropagationSink): void {
    this.sinks = this.sinks.filter((other) => other !== sink);
  }

  /** False without sinks: commands need not be collected then. */
  get isActive(): boolean {
    return this.sinks.length > 0;
  }

  /** True if no command was added since the last unit ended. */
  get isEmpty(): boolean {
    return this.commands.length === 0;
  }

  /** Adds a write of the current execution unit. The arguments must not change afterwards. */
  add(databaseIndex: number, args: readonly string[]): void {
    const { audience } = this;
    if (this.sinks.length === 0 || audience === 'nobody') return;
    if (audience !== 'all') (this.narrowed ??= new Map()).set(this.commands.length, audience);
    this.databaseIndexes.push(databaseIndex);
    this.commands.push(args);
  }

  /** Sends a command that is an execution unit of its own and is still in the input. */
  sendRequest(databaseIndex: number, request: Request): void {
    send(this.sinks, databaseIndex, request.encoded, request);
  }

  /**
   * Ends the execution unit and sends the collected commands. `separate` sends them without MULTI and EXEC (active
   * expiry).
   */
  endUnit(separate = false): void {
    const { sinks, narrowed, commands } = this;
    if (commands.length === 0) return;
    if (narrowed === null) this.sendAll(sinks, separate);
    else for (const sink of sinks) this.sendSome(sink, narrowed, separate);
    this.discardUnit();
    if (this.scratch.length > SCRATCH_LIMIT_BYTES)
      this.scratch = Buffer.allocUnsafeSlow(INITIAL_SCRATCH_BYTES);
  }

  /** Forgets the collected commands. */
  discardUnit(): void {
    this.commands = [];
    this.databaseIndexes = [];
    this.narrowed = null;
  }

  private sendAll(sinks: readonly PropagationSink[], separate: boolean): void {
    const count = this.commands.length;
    const wrapped = count > 1 && !separate;
    if (wrapped) send(sinks, -1, MULTI, null);
    for (let i = 0; i < count; i++) {
      const args = this.commands[i];
      send(sinks, this.databaseIndexes[i], this.encode(args), args);
    }
    if (wrapped) send(sinks, -1, EXEC, null);
  }

  /** Sends the commands for this sink, as a unit of their own. */
  private sendSome(
    sink: PropagationSink,
    narrowed: ReadonlyMap<number, Destination>,
    separate: boolean,
  ): void {
    const places = [...this.commands.keys()].filter(
      (place) => (narrowed.get(place) ?? sink.destination) === sink.destination,
    );
    const wrapped = places.length > 1 && !separate;
    if (wrapped) sink.append(-1, MULTI, null);
    for (const place of places) {
      const args = this.commands[place];
      sink.append(this.databaseIndexes[place], this.encode(args), args);
    }
    if (wrapped) sink.append(-1, EXEC, null);
  }

  private encode(args: readonly string[]): Buffer {
    let bound = 24;
    for (let i = 0; i < args.length; i++) bound += args[i].length + 26;
    if (this.scratch.length < bound) {
      this.scratch = Buffer.allocUnsafeSlow(bound > SCRATCH_LIMIT_BYTES ? bound : bound * 2);
    }
    const end = encodeCommand(this.scratch, 0, args);
    return this.scratch.subarray(0, end);
  }
}

function send(
  sinks: readonly PropagationSink[],
  databaseIndex: number,
  encoded: Buffer,
  args: readonly string[] | Request | null,
): void {
  for (const sink of sinks) sink.append(databaseIndex, encoded, args);
}

/**
 * Writes a command as a RESP array of bulk strings and returns the position after it. The caller provides enough
 * room.
 */
export function encodeCommand(target: Buffer, position: number, args: readonly string[]): number {
  let at = writeHeader(target, position, 42, args.length);
  for (let i = 0; i < args.length; i++) {
    const arg = args[i];
    at = writeHeader(target, at, 36, arg.length);
    at = writeLatin1(target, at, arg);
    target[at] = 13;
    target[at + 1] = 10;
    at += 2;
  }
  return at;
}
