/** POSIX paths, independent of the real machine's path format. */

/** The absolute, normalized form of a path, relative to a directory. On Windows `node:path` joins names with backslashes. */
export function resolvePath(directory: string, path: string): string {
  const parts: string[] = [];
  const fullPath = /^[/\\]/.test(path) ? path : `${directory}/${path}`;
  for (const part of fullPath.split(/[/\\]/)) {
    if (part === '..') parts.pop();
    else if (part !== '' && part !== '.') parts.push(part);
  }
  return `/${parts.join('/')}`;
}

export function parentOf(path: string): string {
  return path.slice(0, Math.max(1, path.lastIndexOf('/')));
}

export function nameOf(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1);
}
