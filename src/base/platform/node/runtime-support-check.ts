/**
 * Checks whether the current runtime can run servers. Only Node can. The discovery of masters works on others as well.
 */

/** As `engines` in package.json, which package managers only warn about. An older Node would fail later, on some rare path. */
const MIN_NODE_MAJOR = 26;

/** @param isEmbedded whether the servers run within this process, which Deno and the permission model support */
export function whyNoServers(isEmbedded = false): string | null {
  const { bun, deno, node } = process.versions;
  if (bun !== undefined) return `Bun ${bun} is not supported: Vedette's servers need Node.js`;
  if (deno !== undefined)
    return isEmbedded ? null : `Deno ${deno} is not supported: Vedette's servers need Node.js`;
  if (Number.parseInt(node, 10) < MIN_NODE_MAJOR)
    return `Node.js ${node} is not supported: Vedette's servers need Node.js ${MIN_NODE_MAJOR} or later`;
  if (process.permission !== undefined && !isEmbedded)
    return "Node's permission model is not supported: it forbids fsync, so a server could save nothing. Remove --permission";
  return null;
}
