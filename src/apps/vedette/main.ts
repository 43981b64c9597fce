/** The entry point of `vedette`. */
import { runAsProcess } from './run-as-process.js';
import { runVedette } from './program.js';

export function main(): Promise<void> {
  return runAsProcess(runVedette);
}
