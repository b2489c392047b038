/** Replaces `inodes.ts` in browser bundles (see package.json). A browser's database has no inodes to record or compare. */
export function recordInodes(): void {}

export function isOriginal(): boolean {
  return false;
}
