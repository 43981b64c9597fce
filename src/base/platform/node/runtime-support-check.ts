/**
 * Checks whether the current runtime can run servers. Only Node can. The discovery of masters works on others as well.
 */

/** @param isEmbedded whether the servers run within this process, which Deno supports */
export function whyNoServers(isEmbedded = false): string | null {
  const { bun, deno } = process.versions;
  if (bun !== undefined) return `Bun ${bun} is not supported: Vedette's servers need Node.js`;
  if (deno !== undefined && !isEmbedded)
    return `Deno ${deno} is not supported: Vedette's servers need Node.js`;
  return null;
}
