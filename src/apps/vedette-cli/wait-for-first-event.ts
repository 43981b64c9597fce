/** Waits for the first of several events. */

/** Starts to listen and returns a function that stops. May report an event immediately. */
export type EventSource<What> = (emit: (event: What) => void) => () => void;

/** Resolves with the first event and stops the other listeners. If several events are ready, the argument order decides. */
export function firstOf<What>(...sources: readonly EventSource<What>[]): Promise<What> {
  return new Promise((resolve) => {
    let settled = false;
    const stops: (() => void)[] = [];
    const emit = (event: What): void => {
      if (settled) return;
      settled = true;
      for (const stop of stops) stop();
      resolve(event);
    };
    for (const listen of sources) {
      const stop = listen(emit);
      if (settled) {
        stop();
        return;
      }
      stops.push(stop);
    }
  });
}
