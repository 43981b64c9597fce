/** The properties of a command that decide how the proxy treats it. */

/** The kinds up to {@link Kind.Other} are only forwarded: one reply, and no change to the state of the connection. */
export const enum Kind {
  Read,
  Write,
  Publish,
  /** EVALSHA and FCALL. */
  ScriptCall,
  /** Administration, and names that the proxy does not know. */
  Other,

  Eval,
  ReadOnlyEval,
  ScriptLoad,
  ScriptFlush,
  Scan,
  BlockingWrite,
  BlockingRead,
  /** WAIT and WAITAOF. */
  Wait,
  // The kinds from here to Monitor concern the state of the connection.
  Multi,
  Exec,
  Discard,
  Watch,
  Unwatch,
  /** AUTH and HELLO. */
  Login,
  Select,
  Reset,
  /** CLIENT SETNAME and the like. */
  Setting,
  ClientId,
  Tracking,
  Caching,
  ReplyMode,
  Subscription,
  Monitor,
  Quit,
  Shutdown,
  /** After this command the connection does not have one reply for each command: SYNC, for example. */
  Tunnel,
  /** The line of an HTTP request. A web page can make a browser send commands in the body of one. */
  Http,
  /** A command that only the proxy may send to a server. */
  Reserved,
  /** A blank line or an array without elements. It has no reply. */
  Empty,
  /** The name does not decide the kind. No command in a queue has this kind. */
  ByArguments,
}

/** The possible effect of a command besides its reply. A transaction has the highest effect of its commands. */
export const enum Effect {
  /** The command may run twice. */
  None,
  /** The command changes the dataset. The change is replicated, and a replica refuses the command. */
  Data,
  /** The command publishes a message. The message is replicated, and a replica accepts the command too. */
  Message,
  /** The command may have effects that are not replicated. */
  Outside,
}

export function effectOf(kind: Kind): Effect {
  switch (kind) {
    case Kind.Write:
    case Kind.ScriptCall:
    case Kind.Eval:
    case Kind.BlockingWrite:
      return Effect.Data;
    case Kind.Publish:
      return Effect.Message;
    case Kind.Other:
    case Kind.Shutdown:
      return Effect.Outside;
    default:
      return Effect.None;
  }
}

export function isBlocking(kind: Kind): boolean {
  return kind === Kind.BlockingWrite || kind === Kind.BlockingRead || kind === Kind.Wait;
}

/** Whether a server queues a command of this kind after MULTI. */
export function isQueued(kind: Kind): boolean {
  return (
    !endsTransaction(kind) &&
    kind !== Kind.Multi &&
    kind !== Kind.Watch &&
    kind !== Kind.Quit &&
    kind !== Kind.Empty
  );
}

export function endsTransaction(kind: Kind): boolean {
  return kind === Kind.Exec || kind === Kind.Discard || kind === Kind.Reset;
}

/** Whether a command of this kind leaves a state on the connection that has executed it. */
export function changesConnection(kind: Kind): boolean {
  return kind >= Kind.Multi && kind <= Kind.Monitor && kind !== Kind.ClientId && kind !== Kind.ReplyMode;
}

/**
 * The kind of a command that is too large to keep, so that the proxy never sees all its arguments. Null if the proxy needs them.
 */
export function kindWithoutArguments(kind: Kind): Kind | null {
  if (kind <= Kind.Other || kind === Kind.Watch) return kind;
  switch (kind) {
    case Kind.Eval:
      return Kind.ScriptCall;
    case Kind.ReadOnlyEval:
      return Kind.Read;
    case Kind.ScriptLoad:
      return Kind.Other;
    default:
      return null;
  }
}
