/**
 * Takes a socket's reads from its libuv handle. Node's own callback serves all kinds of streams, so its property look-ups are slow,
 * and each new kind deoptimizes the request path that V8 has inlined into it.
 *
 * The length of a read is only in an internal binding. Wherever that is unknown or would print a warning, reads go through Node.
 */

const NEWEST_TESTED_NODE = 26;

export interface ReadingHandle {
  onread?: (this: ReadingHandle, buffer: unknown) => unknown;
}

export interface DirectReader {
  /** The buffer of the socket's `onread` option has so many bytes. Returns false to leave them to Node. */
  takeRead(sizeBytes: number): boolean;
}

interface StreamBinding {
  readonly streamBaseState?: Int32Array;
  readonly kReadBytesOrError?: number;
}

function streamBinding(): StreamBinding {
  const { binding } = process as { binding?: (name: string) => StreamBinding };
  // `--pending-deprecation` wraps the function, and the permission model makes it throw.
  const isPlain = binding?.name === 'binding' && !('permission' in process);
  return isPlain && parseInt(process.versions.node) <= NEWEST_TESTED_NODE ? binding('stream_wrap') : {};
}

/** The end of the input and errors still go to Node. */
export function readDirectly(handle: ReadingHandle, reader: DirectReader): void {
  const { streamBaseState: state, kReadBytesOrError: index } = streamBinding();
  const { onread } = handle;
  if (state === undefined || index === undefined || onread === undefined) return;
  handle.onread = (buffer) => {
    const sizeBytes = state[index];
    return sizeBytes > 0 && reader.takeRead(sizeBytes) ? undefined : onread.call(handle, buffer);
  };
}
