/** Replaces `file-faults.ts` in browser bundles (see package.json). A browser's database has no such codes. */
export const FAULTS: Readonly<Record<string, readonly [what: string, todo: string]>> = {};
