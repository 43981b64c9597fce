/** Applies the steps of in-place-file-replacement.ts to a real file. Only fsync uses the thread pool. */
import { closeSync, fsync, fsyncSync, ftruncateSync, openSync, readFileSync, writeSync } from 'node:fs';
import { stepsInPlace, type InPlaceChange, type InPlaceStep } from '../in-place-file-replacement.js';
import { soon } from './event-loop.js';

type Done = (error: NodeJS.ErrnoException | null) => void;

/** Replaces the text of an existing file, which keeps its mode and owner. */
export function replaceInPlace(path: string, bytes: Buffer, callback: Done): void {
  let file: OpenedFile;
  try {
    file = openFile(path, bytes);
  } catch (error) {
    soon(callback, error as NodeJS.ErrnoException);
    return;
  }
  const { descriptor, steps } = file;
  const finish = (error: NodeJS.ErrnoException | null): void => {
    closeSync(descriptor);
    callback(error);
  };
  const runStep = (index: number): void => {
    const step = steps[index];
    if (step === undefined) {
      finish(null);
      return;
    }
    const fail = (error: NodeJS.ErrnoException): void => {
      undo(descriptor, step);
      finish(error);
    };
    try {
      apply(descriptor, step.change);
    } catch (error) {
      soon(fail, error as NodeJS.ErrnoException);
      return;
    }
    fsync(descriptor, (error) => (error === null ? runStep(index + 1) : fail(error)));
  };
  runStep(0);
}

export function replaceInPlaceSync(path: string, bytes: Buffer): void {
  const { descriptor, steps } = openFile(path, bytes);
  try {
    for (const step of steps) {
      try {
        apply(descriptor, step.change);
        fsyncSync(descriptor);
      } catch (error) {
        undo(descriptor, step);
        throw error;
      }
    }
  } finally {
    closeSync(descriptor);
  }
}

interface OpenedFile {
  readonly descriptor: number;
  readonly steps: readonly InPlaceStep[];
}

function openFile(path: string, bytes: Buffer): OpenedFile {
  const descriptor = openSync(path, 'r+');
  try {
    return { descriptor, steps: stepsInPlace(readFileSync(descriptor), bytes) };
  } catch (error) {
    closeSync(descriptor);
    throw error;
  }
}

function apply(descriptor: number, change: InPlaceChange): void {
  if (change.kind === 'truncate') {
    ftruncateSync(descriptor, change.sizeBytes);
    return;
  }
  const { bytes, position } = change;
  for (let written = 0; written < bytes.length;) {
    written += writeSync(descriptor, bytes, written, bytes.length - written, position + written);
  }
}

/** Reverts a failed step. If this fails too, readers of the file ignore the incomplete copy. */
function undo(descriptor: number, step: InPlaceStep): void {
  if (step.undo === null) return;
  try {
    apply(descriptor, step.undo);
  } catch {
    // The first error is the one to report.
  }
}
